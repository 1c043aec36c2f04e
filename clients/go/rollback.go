package conclave

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
)

// revisionOfBody returns a revision that the cluster had reached when it sent this response, or zero.
func revisionOfBody(body []byte) uint64 {
	type header struct{ Revision string }
	var response struct {
		Revision, Guard string
		Header          header
		Result          struct{ Header header }
		Items           []struct{ Guard string }
	}
	_ = json.Unmarshal(body, &response) // the caller reports a malformed response
	if len(response.Items) > 0 {
		response.Guard = response.Items[0].Guard
	}
	if parts := guardParts.FindStringSubmatch(response.Guard); parts != nil {
		response.Revision = parts[2]
	}
	for _, text := range []string{response.Revision, response.Header.Revision, response.Result.Header.Revision} {
		if revision, err := strconv.ParseUint(text, 10, 64); err == nil {
			return revision
		}
	}
	return 0
}

// noteRevision finds a rollback of the members' disks, which keeps the timeline. A lagging member or a repeated write may
// rightly name an old revision, so that only starts a check. The check is a linearizable read, which may not.
func (a *attempt) noteRevision(revision uint64) {
	t := a.transport
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case revision == 0 || a.seenIn != t.timeline:
	case revision > t.revision:
		t.revision = revision
	case revision < a.seen && a.path == checkPath:
		t.timeline.end(fmt.Errorf("%w: the cluster was rolled back from revision %d to %d", ErrLost, a.seen, revision))
		t.timeline, t.revision = newScope(), revision
	case revision < a.seen && !t.checksRevision:
		t.checksRevision = true
		go t.checkRevision(t.life.ctx)
	}
}

// checkRevision asks for the lease 0, which needs no permission.
func (t *transport) checkRevision(ctx context.Context) {
	_ = t.call(ctx, &request{path: checkPath, body: object{"ID": "0"}}, nil) // the next old revision starts another check
	t.mu.Lock()
	defer t.mu.Unlock()
	t.checksRevision = false
}
