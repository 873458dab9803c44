#!/usr/bin/env bash
# Makes the stores in the folder chain, with OpenSSL 3 and the keytool of Java 17.
# The authority "root" has issued "middle", and that has issued "broker" and "client".
set -euo pipefail
out=$(realpath -m "$(dirname "$0")/chain")
rm -rf "$out"
mkdir "$out"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

new() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 36500 -subj "/CN=$1" -keyout "$1.key" -out "$1.crt" "${@:2}"; }
leaf() { new "$1" -CA middle.crt -CAkey middle.key -addext basicConstraints=CA:false -addext "extendedKeyUsage=$2"; }
new root
new middle -CA root.crt -CAkey root.key
leaf broker serverAuth
leaf client clientAuth
new negative -set_serial -5
new brainpool -pkeyopt ec_paramgen_curve:brainpoolP256r1
cat root.crt middle.crt >issuers.crt
cp root.crt middle.crt broker.crt negative.crt brainpool.crt "$out"
openssl x509 -in root.crt -outform DER -out "$out/root.der"
openssl x509 -in root.crt -addtrust serverAuth -setalias root -out "$out/for-servers.crt"
openssl x509 -in root.crt -addreject serverAuth -out "$out/not-for-servers.crt"

pkcs8() { openssl pkcs8 -topk8 -provider legacy -provider default -in broker.key -passout pass:keypass -out "$out/$1.key" "${@:2}"; }
for scheme in SHA1-3DES SHA1-2DES SHA1-RC2-128 SHA1-RC4-128 MD5-DES; do pkcs8 "$scheme" -v1 "PBE-$scheme"; done
pkcs8 des3-sha1 -v2 des3 -v2prf hmacWithSHA1
pkcs8 aes128-sha512 -v2 aes128 -v2prf hmacWithSHA512
pkcs8 scrypt -scrypt -scrypt_N 16
for cipher in aes256 des3; do openssl ec -in broker.key "-$cipher" -passout pass:keypass -out "$out/traditional-$cipher.key"; done

pkcs12() { openssl pkcs12 -export -in "$1.crt" -inkey "$1.key" -name "$1" -certfile issuers.crt -passout pass:storepass -out "$2" "${@:3}"; }
pkcs12 broker "$out/legacy.p12" -legacy
pkcs12 broker "$out/empty-password.p12" -legacy -passout pass:
pkcs12 broker "$out/unencrypted.p12" -keypbe NONE -certpbe NONE -nomac
pkcs12 broker "$out/umlaut.p12" -passout pass:störepass
pkcs12 broker broker.p12
pkcs12 client client.p12

import() { keytool -importkeystore -srckeystore "$1" -srcstorepass storepass -destkeystore "$out/$2" -deststorepass "${@:3}"; }
for type in PKCS12 JKS; do
  file=aliases.${type,,}
  import client.p12 "$file" storepass -deststoretype "$type" -srcalias client -destalias a-client
  import broker.p12 "$file" storepass -deststoretype "$type"
  for name in root negative; do keytool -importcert -noprompt -alias "$name" -file "$name.crt" -keystore "$out/$file" -storepass storepass; done
done
import broker.p12 umlaut.jks störepass -deststoretype JKS -srcalias broker -destkeypass käypass
keytool -genkeypair -keyalg DSA -dname CN=old -keystore "$out/dsa.p12" -storepass storepass
