package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"dlog"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	client, err := dlog.Connect(ctx, dlog.Config{Address: "127.0.0.1:9092"})
	check(err)
	defer client.Close()

	schema := map[string]string{"schema": "item VARCHAR, price BIGINT"}
	err = client.Admin().CreateTopic(ctx, "orders", dlog.TopicConfig{Settings: schema})
	if !errors.Is(err, dlog.ErrAlreadyExists) {
		check(err)
	}
	order := []byte(`{"item":"pen","price":3}`)
	position, err := client.Produce(ctx, &dlog.Record{Topic: "orders", Key: []byte("ann"), Value: order})
	check(err)
	fmt.Println(position) // → orders:0@0

	rows, err := client.QuerySQL(ctx, "SELECT item, price FROM orders WHERE price < $1", 10)
	check(err)
	for row, err := range rows.All() {
		check(err)
		fmt.Println(row["item"], row["price"]) // → pen 3
	}
}
