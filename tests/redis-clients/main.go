package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
)

func open(replicaOnly bool) *redis.Client {
	return redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName:    "db",
		SentinelAddrs: []string{"127.0.0.1:" + os.Args[1]},
		Password:      os.Args[2],
		ReplicaOnly:   replicaOnly,
	})
}

func main() {
	ctx := context.Background()
	writer, reader := open(false), open(true)
	go func() {
		for message := range open(false).Subscribe(ctx, "news").Channel() {
			fmt.Println("heard", message.Payload)
		}
	}()
	for last := ""; ; time.Sleep(100 * time.Millisecond) {
		if err := writer.Incr(ctx, "go-redis").Err(); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
		if news := reader.Get(ctx, "news").Val(); news != last {
			fmt.Println("read", news)
			last = news
		}
	}
}
