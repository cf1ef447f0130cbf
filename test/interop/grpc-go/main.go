// A grpc-go server for ../grpc-go.test.ts that treats messages as raw bytes. Echo returns the request after a short
// delay, with the number of calls so far in the trailer. Wait never responds.
package main

import (
	"flag"
	"fmt"
	"log"
	"math/rand"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
)

// raw is a codec that passes bytes through unchanged.
type raw struct{}

func (raw) Marshal(message any) (mem.BufferSlice, error) {
	return mem.BufferSlice{mem.SliceBuffer(*message.(*[]byte))}, nil
}

func (raw) Unmarshal(data mem.BufferSlice, message any) error {
	*message.(*[]byte) = data.Materialize()
	return nil
}

func (raw) Name() string { return "proto" }

var calls atomic.Uint64

func answer(_ any, stream grpc.ServerStream) error {
	var message []byte
	if err := stream.RecvMsg(&message); err != nil {
		return err
	}
	if method, _ := grpc.MethodFromServerStream(stream); strings.HasSuffix(method, "/Wait") {
		<-stream.Context().Done()
		return stream.Context().Err()
	}
	stream.SetTrailer(metadata.Pairs("calls", strconv.FormatUint(calls.Add(1), 10)))
	time.Sleep(time.Duration(rand.Intn(20)) * time.Millisecond)
	return stream.SendMsg(&message)
}

func main() {
	port := flag.Int("port", 0, "port to listen on at 127.0.0.1")
	age := flag.Duration("age", 0, "maximum connection age; 0 means unlimited")
	flag.Parse()
	listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", *port))
	if err != nil {
		log.Fatal(err)
	}
	// The keepalive enforcement policy keeps its default of one PING every five minutes.
	server := grpc.NewServer(
		grpc.ForceServerCodecV2(raw{}),
		grpc.UnknownServiceHandler(answer),
		grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionAge: *age, MaxConnectionAgeGrace: 5 * time.Second}),
	)
	log.Fatal(server.Serve(listener))
}
