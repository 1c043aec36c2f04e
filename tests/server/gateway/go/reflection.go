package main

import (
	"strings"

	"github.com/golang/protobuf/proto"
	"github.com/golang/protobuf/protoc-gen-go/descriptor"
	"go.etcd.io/etcd/clientv3"
	reflection "google.golang.org/grpc/reflection/grpc_reflection_v1alpha"
)

// Asks as grpcurl does: what services there are, and what one of them takes and gives.
func describes(client *clientv3.Client) {
	stream, err := reflection.NewServerReflectionClient(client.ActiveConnection()).ServerReflectionInfo(ctx)
	check(err)
	ask := func(request *reflection.ServerReflectionRequest) *reflection.ServerReflectionResponse {
		check(stream.Send(request))
		answer, err := stream.Recv()
		check(err)
		return answer
	}
	names := []string{}
	listed := ask(&reflection.ServerReflectionRequest{MessageRequest: &reflection.ServerReflectionRequest_ListServices{}})
	for _, service := range listed.GetListServicesResponse().Service {
		names = append(names, service.Name)
	}
	for _, name := range []string{"etcdserverpb.KV", "etcdserverpb.Watch", "etcdserverpb.Lease", "etcdserverpb.Cluster", "etcdserverpb.Maintenance",
		"etcdserverpb.Auth", "v3lockpb.Lock", "v3electionpb.Election", "grpc.health.v1.Health"} {
		expect(strings.Contains(strings.Join(names, " "), name), "a service that is listed", name, names)
	}

	found := ask(&reflection.ServerReflectionRequest{MessageRequest: &reflection.ServerReflectionRequest_FileContainingSymbol{FileContainingSymbol: "etcdserverpb.KV"}})
	methods := map[string]string{}
	for _, file := range found.GetFileDescriptorResponse().FileDescriptorProto {
		described := &descriptor.FileDescriptorProto{}
		check(proto.Unmarshal(file, described))
		for _, service := range described.Service {
			for _, method := range service.Method {
				methods[service.GetName()+"."+method.GetName()] = method.GetInputType() + " " + method.GetOutputType()
			}
		}
	}
	expect(methods["KV.Range"] == ".etcdserverpb.RangeRequest .etcdserverpb.RangeResponse", "a method that is described", methods)
	check(stream.CloseSend())
}
