package conclave

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"time"
)

// A site has three endpoints, at which the clusters of the table come and go.
type site struct {
	*testing.T
	clusters map[string][]string

	mu       sync.Mutex
	step     []string
	requests int
	giveUp   context.CancelFunc
}

func (s *site) serve(endpoint int, w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	name, used := s.step[endpoint], s.step[3]
	if s.requests++; used == "-" && s.requests > 7 { // each endpoint has had two chances
		s.giveUp()
	}
	if name == "-" {
		panic(http.ErrAbortHandler)
	}
	numbers := s.clusters[name]
	w.Header().Set(timelineHeader, strings.Join(numbers, " "))
	for i, expected := range strings.Fields(r.Header.Get(timelineHeader)) {
		if expected != "0" && expected != numbers[i] {
			w.WriteHeader(http.StatusPreconditionFailed)
			return
		}
	}
	if name != used {
		s.Errorf("%v: %s has applied a request", s.step, name)
	}
	fmt.Fprintf(w, `{"name":%q}`, name)
}

func (s *site) play(steps []string) {
	var urls []string
	for i := range [3]int{} {
		endpoint := i
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.serve(endpoint, w, r) }))
		defer server.Close()
		urls = append(urls, server.URL)
	}
	t := must(newTransport(Config{TTL: time.Minute, Timeout: testTimeout}, &credentials{}, strings.Join(urls, ",")))
	t.silentAfter = testTimeout
	t.connected.Store(true)
	t.isListing.Store(true) // the table has only the steps' own requests
	for _, line := range steps {
		ctx, cancel := context.WithCancel(background)
		s.mu.Lock()
		s.step, s.requests, s.giveUp = strings.Fields(line), 0, cancel
		s.mu.Unlock()
		response := struct{ Name string }{"-"}
		err := t.repeat(ctx, readOf("k"), &response)
		if response.Name != s.step[3] || err != nil && !strings.Contains(err.text, ", timeline ") {
			s.Errorf("%v: served by %s (%v)", s.step, response.Name, err)
		}
		cancel()
	}
}

func TestTheClientChoosesItsClusterAsTheTableOfAllClientsSays(t *testing.T) {
	cases := strings.Split(string(must(os.ReadFile("../../tests/clients/timelines.txt"))), "\ncase ")
	clusters := map[string][]string{}
	for _, line := range strings.Split(cases[0], "\ncluster ")[1:] {
		words := strings.Fields(line)
		clusters[words[0]] = words[1:]
	}
	for _, text := range cases[1:] {
		lines := strings.Split(text, "\nstep ")
		t.Run(lines[0], func(t *testing.T) { (&site{T: t, clusters: clusters}).play(lines[1:]) })
	}
}
