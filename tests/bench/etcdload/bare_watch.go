package main

import (
	"bytes"
	"encoding/binary"
	"log"
	"net"
	"syscall"

	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

const (
	frameHeaderSize   = 9
	messageHeaderSize = 5
	bareStream        = 1
	bareWindow        = 1 << 30 // never renewed; a watcher that used it up would fail the run

	// Field numbers of WatchResponse, Event and KeyValue.
	fieldCreated, fieldCanceled, fieldEvents = 3, 4, 11
	fieldKeyValue                            = 2
	fieldVersion, fieldValue                 = 4, 5
)

// BareWatch is a connection with one watch of a new key. It has only as much of HTTP/2 and protobuf as that needs, because etcd's client
// takes more processor time for an event than a server does.
type BareWatch struct {
	socket           int
	valueSize        int
	frames, messages []byte // incomplete ones
	created          bool
	events           int64
}

func openBareWatch(endpoint, key string, valueSize int) *BareWatch {
	address := must(net.ResolveTCPAddr("tcp4", endpoint))
	w := &BareWatch{socket: must(syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)), valueSize: valueSize}
	check(syscall.Connect(w.socket, &syscall.SockaddrInet4{Port: address.Port, Addr: *(*[4]byte)(address.IP.To4())}), "connect")
	var headers bytes.Buffer
	encoder := hpack.NewEncoder(&headers)
	for _, header := range [][2]string{{":method", "POST"}, {":scheme", "http"}, {":path", "/etcdserverpb.Watch/Watch"}, {":authority", endpoint},
		{"content-type", "application/grpc"}, {"te", "trailers"}} {
		check(encoder.WriteField(hpack.HeaderField{Name: header[0], Value: header[1]}), "header")
	}
	create := pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte(key)}}}
	output := bytes.NewBufferString(http2.ClientPreface)
	framer := http2.NewFramer(output, nil)
	check(framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: bareWindow}), "settings")
	check(framer.WriteWindowUpdate(0, bareWindow), "window")
	check(framer.WriteHeaders(http2.HeadersFrameParam{StreamID: bareStream, BlockFragment: headers.Bytes(), EndHeaders: true}), "headers")
	check(framer.WriteData(bareStream, false, append(binary.BigEndian.AppendUint32([]byte{0}, uint32(create.Size())), must(create.Marshal())...)), "data")
	must(w.Write(output.Bytes()))
	for buffer := make([]byte, 1024); !w.created; {
		w.read(buffer)
	}
	return w
}

func (w *BareWatch) Write(data []byte) (int, error) { return syscall.Write(w.socket, data) }

// joined copies only if something was left over.
func joined(rest, data []byte) []byte {
	if len(rest) == 0 {
		return data
	}
	return append(rest, data...)
}

// read reads from the socket once.
func (w *BareWatch) read(buffer []byte) {
	size := must(syscall.Read(w.socket, buffer))
	if size == 0 {
		log.Fatal("the member closed a watcher's connection")
	}
	data := joined(w.frames, buffer[:size])
	for len(data) >= frameHeaderSize {
		end := frameHeaderSize + int(binary.BigEndian.Uint32(data)>>8)
		if len(data) < end {
			break
		}
		w.onFrame(http2.FrameType(data[3]), http2.Flags(data[4]), data[frameHeaderSize:end])
		data = data[end:]
	}
	w.frames = append(w.frames[:0], data...)
}

func (w *BareWatch) onFrame(kind http2.FrameType, flags http2.Flags, payload []byte) {
	switch {
	case kind == http2.FrameData:
		w.onData(joined(w.messages, payload))
	case kind == http2.FrameSettings && !flags.Has(http2.FlagSettingsAck):
		check(http2.NewFramer(w, nil).WriteSettingsAck(), "settings")
	case kind == http2.FramePing:
		check(http2.NewFramer(w, nil).WritePing(true, *(*[8]byte)(payload)), "ping")
	case kind == http2.FrameRSTStream, kind == http2.FrameGoAway, kind == http2.FrameHeaders && flags.Has(http2.FlagHeadersEndStream):
		log.Fatalf("the member refused or ended a watch with %v %q", kind, payload)
	}
}

func (w *BareWatch) onData(data []byte) {
	for len(data) >= messageHeaderSize {
		end := messageHeaderSize + int(binary.BigEndian.Uint32(data[1:]))
		if len(data) < end {
			break
		}
		eachField(data[messageHeaderSize:end], func(field, _ uint64, content []byte) {
			switch field {
			case fieldCreated:
				w.created = true
			case fieldCanceled:
				log.Fatal("the member canceled a watch")
			case fieldEvents:
				w.onEvent(content)
			}
		})
		data = data[end:]
	}
	w.messages = append(w.messages[:0], data...)
}

// onEvent checks that no event is lost or repeated: the version of a key counts its puts.
func (w *BareWatch) onEvent(event []byte) {
	var keyValue []byte
	eachField(event, func(field, _ uint64, content []byte) {
		if field == fieldKeyValue {
			keyValue = content
		}
	})
	var numbers [fieldValue + 1]uint64
	eachField(keyValue, func(field, number uint64, _ []byte) {
		if field <= fieldValue {
			numbers[field] = number
		}
	})
	if w.events++; numbers[fieldVersion] != uint64(w.events) || numbers[fieldValue] != uint64(w.valueSize) {
		log.Fatalf("event %d of a watcher has version %d and a value of %d bytes", w.events, numbers[fieldVersion], numbers[fieldValue])
	}
}

// eachField visits the fields of a protobuf message. For a field with content, the number is its length.
func eachField(message []byte, visit func(field, number uint64, content []byte)) {
	const wireTypeBytes = 2
	for len(message) > 0 {
		tag := uint64(message[0]) // all field numbers are below 16
		number, size := binary.Uvarint(message[1:])
		message = message[1+size:]
		var content []byte
		if tag&7 == wireTypeBytes {
			content, message = message[:number], message[number:]
		}
		visit(tag>>3, number, content)
	}
}
