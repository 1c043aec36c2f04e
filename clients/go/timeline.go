package conclave

import "fmt"

// In a request, timelineHeader names the timeline that may apply it. In a response, it has the member's lineage.
const timelineHeader = "Conclave-Timeline"

// A lineage identifies one life of a cluster. Zero stands for what is not known.
type lineage struct {
	cluster, timeline     uint64
	parentCluster, parent uint64 // only after a recovery
	firstRevision         uint64
}

func lineageOfHeader(text string) (l lineage) {
	if _, err := fmt.Sscan(text, &l.cluster, &l.timeline, &l.parentCluster, &l.parent, &l.firstRevision); err != nil {
		return lineage{}
	}
	return l
}

func (l lineage) String() string {
	return fmt.Sprintf("cluster %d, timeline %d", l.cluster, l.timeline)
}

func (l lineage) is(other lineage) bool {
	return l.cluster == other.cluster && (l.timeline == 0 || other.timeline == 0 || l.timeline == other.timeline)
}

func (l lineage) beginsAfter(other lineage) bool {
	return other.firstRevision != 0 && l.firstRevision > other.firstRevision
}

// succeeds relies on a recovered timeline's inheriting the upper half of its parent's ID.
func (l lineage) succeeds(earlier lineage) bool {
	sameFamily := l.parent != 0 && earlier.timeline != 0 && l.parent>>32 == earlier.timeline>>32
	return earlier.is(lineage{cluster: l.parentCluster, timeline: l.parent}) || sameFamily && l.beginsAfter(earlier)
}

// timelines decides which cluster the client uses, by the rule in docs/concepts/timelines.md.
type timelines struct {
	own      lineage
	left     []lineage
	replaced []lineage          // those of left after which the client has used a restored or recovered cluster
	failed   map[string]lineage // the addresses that have failed since the last success, with the other cluster that answered there
}

func (h *timelines) learn(own lineage) {
	if h.own.timeline == 0 {
		h.own.cluster, h.own.timeline = own.cluster, own.timeline
	}
	if own.parentCluster != 0 || own.firstRevision != 0 {
		own.timeline = h.own.timeline
		h.own = own
	}
}

func (h *timelines) moveTo(next lineage) {
	left := []lineage{h.own}
	for _, earlier := range h.left {
		if !earlier.is(next) {
			left = append(left, earlier)
		}
	}
	h.own, h.left, h.failed = next, left, map[string]lineage{}
	// A cluster that began empty may be an accident, as when a founder has lost its disk. It replaces nothing for good.
	if next.firstRevision != 1 {
		h.replaced = left
	}
}

func (h *timelines) isEarlier(other lineage) bool {
	for _, left := range h.left {
		if left.succeeds(other) {
			return true
		}
	}
	for _, replaced := range h.replaced {
		if replaced.is(other) {
			return true
		}
	}
	return h.own.succeeds(other)
}

func (h *timelines) isSuccessor(other lineage) bool {
	for _, left := range h.left { // which `recover --keep` may continue
		if other.succeeds(left) && other.beginsAfter(h.own) {
			return true
		}
	}
	return other.succeeds(h.own)
}

func (h *timelines) noteFailure(e *endpoint) {
	if _, known := h.failed[e.url]; !known {
		h.failed[e.url] = lineage{}
	}
}

func (h *timelines) haveAllFailed(endpoints []*endpoint) bool {
	for _, e := range endpoints {
		if _, failed := h.failed[e.url]; !failed {
			return false
		}
	}
	return true
}

// hasMostEndpoints also needs an address of the client's own among them, because a connection file may mix two clusters.
func (h *timelines) hasMostEndpoints(other lineage, endpoints []*endpoint) bool {
	count, hasOwnAddress := 0, false
	for _, e := range endpoints {
		if h.failed[e.url].is(other) {
			count++
			hasOwnAddress = hasOwnAddress || e.isOwn
		}
	}
	return hasOwnAddress && h.haveAllFailed(endpoints) && 2*count > len(endpoints)
}

// admit returns the scope of the timeline that has answered, or why the client does not use that timeline.
// A replacement ends the previous scope: it has the old leases, with holds that were released since, and without the latest ones.
func (t *transport) admit(at *endpoint, from lineage, succeeded bool) (*scope, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	h := &t.timelines
	if from.cluster == 0 {
		return t.timeline, nil
	}
	if h.own.cluster == 0 || h.own.is(from) {
		h.learn(from)
		t.adoptFileIfItNames(at)
		delete(h.failed, at.url)
		if succeeded && len(h.failed) > 0 {
			h.failed = map[string]lineage{}
		}
		return t.timeline, nil
	}
	h.failed[at.url] = from
	if h.isEarlier(from) {
		return nil, fmt.Errorf("%v was replaced, and a running client never returns to it", from)
	}
	if !h.isSuccessor(from) && !(h.haveAllFailed(t.fallbacks()) && h.hasMostEndpoints(from, t.endpoints)) {
		return nil, fmt.Errorf("expected %v, but the member belongs to %v; restart the program if that is the right cluster", h.own, from)
	}
	t.timeline.end(fmt.Errorf("%w: the cluster was restored or replaced (it changed from %v to %v)", ErrLost, h.own, from))
	h.moveTo(from)
	known := t.allEndpoints()
	t.timeline, t.revision, t.current = newScope(), 0, at
	for _, e := range known { // old members may still serve streams
		e.dropLinks()
	}
	t.mustList.Store(true)
	return t.timeline, nil
}

// expectedTimeline returns the timelineHeader of a request.
func (t *transport) expectedTimeline() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return fmt.Sprint(t.timelines.own.cluster, t.timelines.own.timeline)
}
