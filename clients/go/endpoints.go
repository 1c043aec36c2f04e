package conclave

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"time"
)

const listPath = "/v3/cluster/member/list"

// An endpoint is the address of a member or of a balancer. The transport's mutex guards its other fields.
type endpoint struct {
	url       string
	links     [2]*link // made when they are first used
	waits     *scope   // ends when they are to start again
	isProbing bool
	isOwn     bool // the client began with it, or its cluster has named it or answered there
}

// An endpoint has two links, so that no renewal or release queues behind calls.
const (
	forCalls = iota
	forUrgent
)

func (config *Config) parseEndpoints(endpoints string) (urls []string, err error) {
	scheme := "http"
	if config.usesTLS() {
		scheme = "https"
	}
	for i, endpoint := range strings.Split(endpoints, ",") {
		endpoint = strings.TrimSpace(endpoint)
		bare := !strings.Contains(endpoint, "://")
		if bare {
			endpoint = scheme + "://" + endpoint
		}
		u, err := url.Parse(endpoint)
		if err != nil || u.Hostname() == "" || u.User != nil || strings.ContainsAny(endpoint, "?#") ||
			bare && u.Port() == "" || u.Scheme != scheme && u.Scheme != "https" {
			// The text is left out, because it may have a password.
			return nil, fmt.Errorf("%w: endpoint %d must be HOST:PORT or %s://HOST:PORT", ErrInvalid, i+1, scheme)
		}
		urls = append(urls, strings.TrimSuffix(endpoint, "/"))
	}
	return urls, nil
}

func indexOf(endpoints []*endpoint, address string) int {
	for i, e := range endpoints {
		if e.url == address {
			return i
		}
	}
	return -1
}

// allEndpoints, fallbacks, endpointsAt, linkTo and dropLinks need the mutex.
func (t *transport) allEndpoints() []*endpoint {
	return append(append([]*endpoint{t.current}, t.endpoints...), t.fallbacks()...)
}

// fallbacks returns the addresses that are probed while no configured endpoint serves.
func (t *transport) fallbacks() []*endpoint {
	return append(append([]*endpoint{}, t.members...), t.inFile...)
}

// endpointsAt keeps what is known of each address.
func (t *transport) endpointsAt(urls []string) (found []*endpoint) {
	known := t.allEndpoints()
	for _, address := range urls {
		if i := indexOf(known, address); i < 0 && indexOf(found, address) < 0 {
			found = append(found, &endpoint{url: address})
		} else if indexOf(found, address) < 0 {
			found = append(found, known[i])
		}
	}
	return found
}

func (t *transport) linkTo(e *endpoint, purpose int) *link {
	if e.waits == nil || e.waits.err() != nil {
		e.waits = newScope()
	}
	if e.links[purpose] == nil {
		e.links[purpose] = t.newLink(e)
	}
	return e.links[purpose]
}

func (e *endpoint) dropLinks() {
	for _, l := range e.links {
		if l != nil {
			l.close()
		}
	}
	e.links = [2]*link{}
}

// leave sends further attempts to the next endpoint. With replace they also get new connections, because those of a balancer may
// lead to another member. A link lasts at least one backoff, so that an outage causes no flood of handshakes.
func (t *transport) leave(l *link, why string, replace bool) {
	e := l.endpoint
	t.mu.Lock()
	t.timelines.noteFailure(e)
	isInUse := l.ctx.Err() == nil
	if replace && isInUse && time.Since(l.created) >= t.backoffMax() {
		if l == e.links[forUrgent] {
			e.dropLinks() // the waits cannot notice it themselves
		} else {
			e.links[forCalls] = nil // the renewals keep theirs: the endpoint may have no room for a new connection
			l.close()
		}
	}
	isCurrent := isInUse && t.current == e
	if isCurrent {
		t.advance()
	}
	t.mu.Unlock()
	if why = e.url + ": " + why; isCurrent && t.trouble.Swap(&why) == nil { // only the first failure of an outage is logged
		t.config.logf("%s; trying again", why)
	}
}

// advance stays among the configured endpoints, or among the other members until all of those have failed.
// It and the functions up to probe need the mutex.
func (t *transport) advance() {
	t.rereadEndpoints()
	group := t.currentGroup()
	if t.timelines.haveAllFailed(group) {
		group = t.endpoints
	}
	t.current = group[(indexOf(group, t.current.url)+1)%len(group)]
	if t.trouble.Load() == nil {
		t.troubleSince = time.Now()
	}
	if time.Since(t.troubleSince) >= t.silentAfter {
		t.probeEach(t.allEndpoints())
	}
}

func (t *transport) currentGroup() (group []*endpoint) {
	for _, member := range t.members {
		if !t.isConfigured(t.current) && !t.isConfigured(member) {
			group = append(group, member)
		}
	}
	if group == nil {
		return t.endpoints
	}
	return group
}

func (t *transport) rereadEndpoints() {
	if urls := t.credentials.endpointsInFile(); urls != nil {
		t.inFile = t.endpointsAt(urls)
	}
	for _, member := range t.members {
		member.isOwn = true
	}
	for _, e := range t.inFile {
		if e.isOwn {
			t.adoptFileIfItNames(e)
		}
	}
}

// adoptFileIfItNames takes an address of the client's own cluster. The file may have been reused for another one.
func (t *transport) adoptFileIfItNames(own *endpoint) {
	own.isOwn = true
	if indexOf(t.inFile, own.url) >= 0 {
		t.endpoints, t.inFile = t.inFile, nil
	}
}

// probeEach moves the client from the configured endpoints to a member that serves, or back. Calls do not try the members
// themselves: a firewall may hide them, and the calls would then be late for the endpoints' return.
func (t *transport) probeEach(candidates []*endpoint) {
	for _, e := range candidates {
		if !e.isProbing && t.isConfigured(e) != t.isConfigured(t.current) {
			e.isProbing = true
			go t.probe(e, t.newLink(e))
		}
	}
}

func (t *transport) isConfigured(e *endpoint) bool { return indexOf(t.endpoints, e.url) >= 0 }

// probe has no login, so a stranger at that address learns no secret.
func (t *transport) probe(e *endpoint, l *link) {
	a := &attempt{request: &request{path: checkPath, body: object{"ID": "0"}}, transport: t, link: l, limit: 2 * attemptMax, makeRoom: func() {}}
	l.end(ErrClosed) // it is the link of no call, and closes after this request
	f := a.run(t.life.ctx, nil)
	t.mu.Lock()
	if f != nil && f.kind != ErrDenied || !a.isOwnCluster {
		t.timelines.noteFailure(e)
	} else if t.isConfigured(e) != t.isConfigured(t.current) {
		t.current.dropLinks()
		t.current = e
	}
	t.mu.Unlock()
	sleep(t.life.ctx, t.backoffMax())
	t.mu.Lock()
	defer t.mu.Unlock()
	e.isProbing = false
}

// listMembersIfDue also shows whether the connection of the waits is alive, since they are rightly silent.
func (t *transport) listMembersIfDue() {
	if !t.connected.Load() || t.listed.age() < t.quietTime() && !t.mustList.Load() || t.isListing.Swap(true) {
		return
	}
	t.mustList.Store(false)
	go func() {
		defer t.isListing.Store(false)
		defer t.listed.set()
		t.listMembers(t.life.ctx)
	}()
}

func (t *transport) listMembers(ctx context.Context) {
	var response struct {
		Members []struct{ ClientURLs []string }
	}
	if t.call(ctx, &request{path: listPath, body: object{"linearizable": true}}, &response) != nil {
		return // the last list stays
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	scheme, _, _ := strings.Cut(t.endpoints[0].url, "://")
	var urls []string
	for _, member := range response.Members {
		for _, address := range member.ClientURLs {
			if one, err := t.config.parseEndpoints(address); err == nil && strings.HasPrefix(address, scheme+"://") {
				urls = append(urls, one[0])
			}
		}
	}
	t.members = t.endpointsAt(urls)
	if !t.isConfigured(t.current) {
		t.rereadEndpoints()
		t.probeEach(t.endpoints)
	}
}
