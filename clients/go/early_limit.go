package conclave

import (
	"strconv"
	"sync/atomic"
	"time"
)

const (
	electionTimeoutHeader = "Conclave-Election-Timeout"
	// By then a silent leader has been replaced.
	electionsAwaited = 2
	// A distant or busy client needs more time. An attempt on a new connection takes up to five round trips.
	responseTimesAwaited = 8
)

// An earlyLimit lets calls leave a silent member sooner if the cluster has a short election timeout. A slow request also looks like
// silence, so a call uses this limit only until one of its attempts is late.
type earlyLimit struct{ limit atomic.Int64 } // zero: none

// note takes the header and the duration of a response that needed no wait.
func (e *earlyLimit) note(header string, took time.Duration) {
	millis, err := strconv.ParseUint(header, 10, 32)
	limit := electionsAwaited * time.Duration(millis) * time.Millisecond
	if err != nil || millis == 0 {
		limit = 0
	} else if limit < responseTimesAwaited*took {
		limit = responseTimesAwaited * took
	}
	e.limit.Store(int64(limit))
}

// forget lasts until the next response. Earlier responses say nothing about the time of a large request, or of those behind it.
func (e *earlyLimit) forget() { e.limit.Store(0) }

func (e *earlyLimit) shorten(usual time.Duration) time.Duration {
	if limit := time.Duration(e.limit.Load()); limit != 0 {
		return shorter(limit, usual)
	}
	return usual
}
