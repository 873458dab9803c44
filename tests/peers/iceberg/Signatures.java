import com.fasterxml.jackson.databind.JsonNode;
import java.net.URI;
import java.time.*;
import java.time.format.DateTimeFormatter;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.http.*;
import software.amazon.awssdk.http.auth.aws.signer.AwsV4HttpSigner;

/** Signs a request with Amazon's SDK, for a comparison. */
class Signatures {
  static String of(String url, JsonNode a) {
    var request = SdkHttpRequest.builder().uri(URI.create(url)).method(SdkHttpMethod.fromValue(a.get(0).asText()));
    var headers = Peer.texts(a.get(1));
    headers.remove("host");
    headers.remove("x-amz-content-sha256");
    headers.forEach(request::putHeader);
    var time = ZonedDateTime.parse(headers.get("x-amz-date"), DateTimeFormatter.ofPattern("yyyyMMdd'T'HHmmssX"));
    return AwsV4HttpSigner.create().sign(r -> r.request(request.build())
        .payload(ContentStreamProvider.fromUtf8String(a.get(2).asText()))
        .identity(AwsBasicCredentials.create(a.get(3).asText(), a.get(4).asText()))
        .putProperty(AwsV4HttpSigner.REGION_NAME, a.get(5).asText())
        .putProperty(AwsV4HttpSigner.SERVICE_SIGNING_NAME, a.get(6).asText())
        .putProperty(AwsV4HttpSigner.SIGNING_CLOCK, Clock.fixed(time.toInstant(), ZoneOffset.UTC)))
        .request().firstMatchingHeader("Authorization").orElseThrow();
  }
}
