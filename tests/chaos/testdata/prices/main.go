// Command prices stores the last payment of each account. After a pause, it goes on with records of
// a partition that it has lost, and overwrites newer rows (sarama#1608).
//
// usage: prices faulty|fixed DATABASE
package main

import (
	"context"
	"log"
	"os"
	"time"

	"github.com/IBM/sarama"
	"github.com/jackc/pgx/v5"
)

type handler struct {
	database, upsert string
}

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	ctx := context.Background()
	db, err := pgx.Connect(ctx, h.database)
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close(ctx)
	for m := range claim.Messages() {
		time.Sleep(20 * time.Millisecond)
		if _, err := db.Exec(ctx, h.upsert, string(m.Key), string(m.Value), m.Offset); err != nil {
			log.Fatal(err)
		}
		session.MarkMessage(m, "")
		if session.Context().Err() != nil {
			break
		}
	}
	return nil
}

func main() {
	h := handler{os.Args[2],
		"insert into latest values ($1, $2, $3) on conflict (account) do update set payment = $2, at = $3"}
	if os.Args[1] == "fixed" {
		h.upsert += " where latest.at < $3"
	}
	group, err := sarama.NewConsumerGroup([]string{os.Getenv("KAFKA_BOOTSTRAP_SERVERS")}, "service", sarama.NewConfig())
	for err == nil {
		err = group.Consume(context.Background(), []string{"payments"}, h)
	}
	log.Fatal(err)
}
