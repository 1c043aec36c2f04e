package conclave

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
)

func unexpectedMessage(r *request) error { return fmt.Errorf("%s sent an unexpected message", r.path) }

// follow passes on the states of a stream, but not the repetitions that heartbeats and new connections bring.
func follow[State any](ctx context.Context, c *Client, r *request, each func(State) error) error {
	stream := newScope()
	return stream.run(ctx, func(ctx context.Context) error {
		var previous any
		r.receive = func(message json.RawMessage) error {
			var state State
			var current any // a copy that each cannot change, and in which the order of a map does not count
			if json.Unmarshal(message, &state) != nil || json.Unmarshal(message, &current) != nil {
				return unexpectedMessage(r)
			}
			if ctx.Err() != nil || reflect.DeepEqual(previous, current) {
				return nil
			}
			previous = current
			if err := each(state); err != nil {
				stream.end(err)
			}
			return nil
		}
		return c.call(ctx, r, nil)
	})
}
