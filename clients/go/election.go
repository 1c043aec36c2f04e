package conclave

import "context"

// A Leadership is the hold of an election's leader, who resigns with Release.
type Leadership struct{ *Hold }

// A Leader is what others see of a Leadership.
type Leader struct {
	Owner string
	Value []byte
	Token int64 `json:",string"`
}

// Campaign waits until the client leads, and shows the value to observers. The context limits only the wait.
func (c *Client) Campaign(ctx context.Context, name string, value []byte) (*Leadership, error) {
	hold, err := c.acquire(ctx, "election", name, object{"value": append([]byte{}, value...)})
	if err != nil {
		return nil, err
	}
	return &Leadership{hold}, nil
}

// Proclaim changes the leader's value. Like Put, it takes effect once.
func (l *Leadership) Proclaim(ctx context.Context, value []byte) error {
	body := object{"name": l.claim.name, "guard": l.guard, "value": append([]byte{}, value...)}
	old := &request{probe: readOf("/conclave/election/" + l.claim.name), path: recipes + "election/proclaim", body: body}
	return l.write(ctx, &request{path: old.path, body: body, withoutID: old}, nil)
}

// Observe calls each with the leader, or nil, at once and after changes, until ctx ends or each returns an error.
func (c *Client) Observe(ctx context.Context, name string, each func(*Leader) error) error {
	r := &request{path: recipes + "election/observe", body: object{"name": name}, patient: true}
	return follow(ctx, c, r, func(state struct{ Leader *Leader }) error { return each(state.Leader) })
}
