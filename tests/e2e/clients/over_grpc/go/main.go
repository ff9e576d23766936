// Qdrant's Go client against a server: go run . PORT KEY CA_FILE
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"strconv"

	"github.com/qdrant/go-client/qdrant"
	"google.golang.org/grpc/status"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	ctx, name, wait := context.Background(), "go", qdrant.PtrOf(true)
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(must(os.ReadFile(os.Args[3])))
	client := must(qdrant.NewClient(&qdrant.Config{
		Host: "127.0.0.1", Port: must(strconv.Atoi(os.Args[1])), APIKey: os.Args[2],
		UseTLS: true, TLSConfig: &tls.Config{RootCAs: trusted},
	}))
	defer client.Close()
	must(0, client.CreateCollection(ctx, &qdrant.CreateCollection{
		CollectionName: name,
		VectorsConfig: qdrant.NewVectorsConfig(
			&qdrant.VectorParams{Size: 2, Distance: qdrant.Distance_Dot}),
	}))
	var points []*qdrant.PointStruct
	for i, colour := range []string{"red", "blue", "red"} {
		points = append(points, &qdrant.PointStruct{
			Id: qdrant.NewIDNum(uint64(i)), Vectors: qdrant.NewVectors(float32(i), 1),
			Payload: qdrant.NewValueMap(map[string]any{"colour": colour}),
		})
	}
	must(client.Upsert(ctx, &qdrant.UpsertPoints{CollectionName: name, Points: points, Wait: wait}))
	red := &qdrant.Filter{Must: []*qdrant.Condition{qdrant.NewMatch("colour", "red")}}
	for _, hit := range must(client.Query(ctx, &qdrant.QueryPoints{
		CollectionName: name, Query: qdrant.NewQuery(1, 1), Filter: red,
		WithPayload: qdrant.NewWithPayload(true), WithVectors: qdrant.NewWithVectors(true),
	})) {
		fmt.Printf("%d %.1f %s %.1f\n", hit.Id.GetNum(), hit.Score,
			hit.Payload["colour"].GetStringValue(), hit.Vectors.GetVector().GetDense().Data[0])
	}
	must(client.Delete(ctx, &qdrant.DeletePoints{
		CollectionName: name, Points: qdrant.NewPointsSelectorFilter(red), Wait: wait,
	}))
	fmt.Println(must(client.GetCollectionInfo(ctx, name)).GetPointsCount())
	_, err := client.GetCollectionInfo(ctx, "nowhere")
	fmt.Println(status.Code(err))
}
