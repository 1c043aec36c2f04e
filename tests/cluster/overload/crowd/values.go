package main

import (
	"bytes"
	"encoding/base64"
	"strconv"
)

// Each value ends with the marker and a number of six digits, and its length is a multiple of three. So a search finds the values
// in every protocol, also in base64, without the cost of decoding gigabytes.
const (
	marker        = "MARKER"
	markerBase64  = "TUFSS0VS"
	endingSizeMax = 2 * len(markerBase64)
)

// values has the expected numbers that a call has received. A FlatBuffer has its values backwards, so their order is not checked.
type values map[int]bool

func (v values) complete() bool { return len(v) == *count }

func (v values) search(data []byte) {
	for _, text := range []string{marker, markerBase64} {
		for rest := data; ; {
			if _, rest, _ = bytes.Cut(rest, []byte(text)); len(rest) < len(text) {
				break
			}
			digits := rest[:len(text)]
			if text == markerBase64 {
				digits, _ = base64.StdEncoding.DecodeString(string(digits))
			}
			if number, err := strconv.Atoi(string(digits)); err == nil && number >= *first && number < *first+*count {
				v[number] = true
			}
		}
	}
}
