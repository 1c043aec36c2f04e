package main

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"syscall"
	"time"
)

// dial gives the connection the segments of Ethernet. With those of the loopback interface, the kernel would take megabytes for each
// paused client off the member's hands.
func dial(endpoint string) (net.Conn, error) {
	dialer := net.Dialer{Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(socket uintptr) {
			must(0, syscall.SetsockoptInt(int(socket), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, 1460))
		})
	}}
	if tlsConfig != nil {
		return tls.DialWithDialer(&dialer, "tcp", endpoint, tlsConfig)
	}
	return dialer.Dial("tcp", endpoint)
}

func connectSocket(endpoint string, callOn func(net.Conn) call) (connection, error) {
	socket, err := dial(endpoint)
	if err != nil {
		return connection{}, err
	}
	return connection{close: socket.Close, send: func() (call, error) {
		_, _ = socket.Write(request) // if the member has closed the connection, its refusal can still be read
		return callOn(socket), nil
	}}, nil
}

// searchStream reads until all values have come. Otherwise it returns the reader's error.
func searchStream(reader io.Reader, found values, buffer []byte) error {
	for kept := 0; ; {
		size, err := reader.Read(buffer[kept:])
		data := buffer[:kept+size]
		if found.search(data); found.complete() {
			return nil
		}
		if err != nil {
			return err
		}
		if len(data) > endingSizeMax {
			data = data[len(data)-endingSizeMax:]
		}
		kept = copy(buffer, data)
	}
}

type httpCall struct {
	socket net.Conn
	body   io.Reader
}

func connectHTTP(endpoint string) (connection, error) {
	return connectSocket(endpoint, func(socket net.Conn) call { return &httpCall{socket: socket} })
}

func (c *httpCall) begin() error {
	response, err := http.ReadResponse(bufio.NewReader(c.socket), nil)
	if err != nil {
		return err
	}
	if c.body = response.Body; response.StatusCode == http.StatusOK {
		return nil
	}
	text, _ := io.ReadAll(c.body)
	// The v2 API has no status for a refusal, so only the cause shows one.
	refusedByV2 := bytes.Contains(text, []byte(`"cause":"conclave: overloaded: `))
	if refusedByV2 || response.StatusCode == http.StatusTooManyRequests || response.StatusCode == http.StatusServiceUnavailable {
		return fmt.Errorf("refused: %s %s", response.Status, text)
	}
	return fmt.Errorf("%s %s", response.Status, text)
}

func (c *httpCall) finish() error { return searchStream(c.body, values{}, make([]byte, 64<<10)) }

// See docs/internals/protocol.md and the schemas.
const (
	headerSize      = 16
	kindFarewell    = 5
	kindPing        = 6
	kindReply       = 32
	kindWatchEnded  = 35
	kindReplyRows   = 38
	bodyRefused     = 1
	codeOverloaded  = 33
	smallPayloadMax = 2048
	pingInterval    = 5 * time.Second
)

var little = binary.LittleEndian

// table is a position in a FlatBuffer.
type table struct {
	data []byte
	at   int
}

func (t table) follow() table { return table{t.data, t.at + int(little.Uint32(t.data[t.at:]))} }

// field must be present.
func (t table) field(id int) table {
	offsets := t.at - int(int32(little.Uint32(t.data[t.at:])))
	return table{t.data, t.at + int(little.Uint16(t.data[offsets+4+2*id:]))}
}

// asError reads a Farewell or a Refused, which both begin with a code and a text.
func (t table) asError() error {
	code, at := little.Uint16(t.data[t.field(0).at:]), t.field(1).follow().at
	text := t.data[at+4:][:little.Uint32(t.data[at:])]
	if code == codeOverloaded {
		return fmt.Errorf("refused: %s", text)
	}
	return fmt.Errorf("error %d: %s", code, text)
}

type nativeCall struct {
	reader  *bufio.Reader
	payload io.LimitedReader // what is left of the current frame
}

func connectNative(endpoint string) (connection, error) {
	return connectSocket(endpoint, func(socket net.Conn) call {
		go func() { // the member closes a silent connection
			for range time.Tick(pingInterval) {
				if _, err := socket.Write([]byte{4: kindPing, headerSize - 1: 0}); err != nil {
					return
				}
			}
		}()
		return &nativeCall{reader: bufio.NewReader(socket)}
	})
}

func (c *nativeCall) nextFrame() (kind byte, err error) {
	var header [headerSize]byte
	if _, err = c.reader.Discard(int(c.payload.N)); err == nil {
		_, err = io.ReadFull(c.reader, header[:])
	}
	kind, c.payload = header[4], io.LimitedReader{R: c.reader, N: int64(little.Uint32(header[:]))}
	if err != nil || c.payload.N > smallPayloadMax {
		return kind, err
	}
	data, err := c.reader.Peek(int(c.payload.N))
	switch root := (table{data, 0}); {
	case err != nil:
	case kind == kindFarewell:
		err = root.follow().asError()
	case kind == kindReply && data[root.follow().field(5).at] == bodyRefused:
		err = root.follow().field(6).follow().asError()
	case kind == kindWatchEnded:
		err = fmt.Errorf("the watch ended with error %d", little.Uint16(data[root.follow().field(1).at:]))
	}
	return kind, err
}

func (c *nativeCall) begin() error {
	for {
		if kind, err := c.nextFrame(); err != nil || kind == kindReply || kind == kindReplyRows {
			return err
		}
	}
}

func (c *nativeCall) finish() error {
	found, buffer := values{}, make([]byte, 32<<10)
	for {
		if err := searchStream(&c.payload, found, buffer); err != io.EOF {
			return err
		}
		if _, err := c.nextFrame(); err != nil {
			return err
		}
	}
}
