package tholos

import (
	"context"
	"regexp"
	"slices"
	"strings"
)

// Traced describes a request without its values.
type Traced struct {
	Operation   string // the statement's first word, or BATCH
	Text        string // without comments, and with a ? for each literal
	Summary     string // the operation and its tables
	Keyspace    string
	Consistency Consistency
	Statements  int
	Address     func() string // When the request has ended, it gives the HOST:PORT of its last attempt, if there was one.
}

// Tracer is called before each request, which is one page with its retries. The package tholosotel has one for OpenTelemetry.
// The text of the error may quote values.
type Tracer func(ctx context.Context, request Traced) (end func(err error))

const tracedTextMax, tracedStatementsMax = 2048, 16

var tokens = regexp.MustCompile(`(?is)(--[^\n]*|//[^\n]*|/\*.*?(?:\*/|\z))` +
	`|('(?:[^']|'')*'?|\$\$.*?(?:\$\$|\z)|[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|\d[\w.]*|(?:true|false)\b|(?-i:PT?\d[\w:-]*))` +
	`|"(?:[^"]|"")*"?|\w+`)

var tables = regexp.MustCompile(`(?i)\b(?:from|into|update)\s+((?:"[^"]+"|\w+)(?:\.(?:"[^"]+"|\w+))?)`)

func withoutLiterals(text string) string {
	text = strings.ToValidUTF8(text[:min(len(text), tracedTextMax)], "")
	var out strings.Builder
	copied := 0
	for _, token := range tokens.FindAllStringSubmatchIndex(text, -1) {
		for group, replacement := range []string{" ", "?"} {
			if token[2+2*group] >= 0 {
				out.WriteString(text[copied:token[0]] + replacement)
				copied = token[1]
			}
		}
	}
	return out.String() + text[copied:]
}

func (r *call) traced() Traced {
	var texts []string
	for _, each := range r.parts {
		if len(texts) < tracedStatementsMax && !slices.Contains(texts, each.Text) {
			texts = append(texts, each.Text)
		}
	}
	t := Traced{Operation: "BATCH", Keyspace: r.client.config.Keyspace, Consistency: r.options.Consistency, Statements: len(r.parts)}
	if r.batch == nil {
		t.Operation = firstWord(texts[0])
	}
	if t.Consistency == 0 {
		t.Consistency = Quorum
	}
	for i := range texts {
		texts[i] = withoutLiterals(texts[i])
	}
	t.Text = strings.Join(texts, "; ")
	words := []string{t.Operation}
	for _, match := range tables.FindAllStringSubmatch(t.Text, -1) {
		if !slices.Contains(words[1:], match[1]) {
			words = append(words, match[1])
		}
	}
	t.Summary = strings.Join(words, " ")
	t.Summary = strings.ToValidUTF8(t.Summary[:min(len(t.Summary), 255)], "")
	return t
}
