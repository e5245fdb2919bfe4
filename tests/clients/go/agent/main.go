// Agent runs the commands of agent.cc with the Go client. The arguments are contact points.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"iter"
	"log"
	"os"
	"strconv"
	"strings"

	"tholos.invalid/tholos.git/client/go/tholos"
)

type agent struct {
	db      *tholos.Client
	rows    *tholos.Rows
	watches []func() (tholos.Changes, error, bool)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func valuesOf(row tholos.Row) []any {
	values := make([]any, len(row.Columns()))
	var targets []any
	for i := range values {
		targets = append(targets, &values[i])
	}
	return must(values, row.Scan(targets...))
}

func (a *agent) run(ctx context.Context, command string, words []string) (rows []tholos.Row, err error) {
	switch command {
	case "execute":
		var values []any
		for _, word := range words[1:] {
			values = append(values, must(strconv.Atoi(word)))
		}
		for row, failure := range a.db.Query(ctx, words[0], values...).Page() {
			rows, err = append(rows, row), failure
		}
	case "open":
		a.rows = a.db.Query(ctx, words[1], tholos.Options{PageSize: uint32(must(strconv.Atoi(words[0])))})
	case "next":
		for len(rows) < must(strconv.Atoi(words[0])) && a.rows.Next() {
			rows = append(rows, a.rows.Row)
		}
		err = a.rows.Err()
	case "copy":
		source := a.db.Query(ctx, words[0])
		for source.Next() {
			if err := a.db.Exec(ctx, words[1], valuesOf(source.Row)...); err != nil {
				return nil, err
			}
		}
		err = source.Err()
	case "watch":
		next, _ := iter.Pull2(a.db.Watch(ctx, tholos.WatchOptions{Snapshot: true}, words[0]))
		a.watches = append(a.watches, next)
	case "changes":
		var response tholos.Changes
		response, err, _ = a.watches[must(strconv.Atoi(append(words, "0")[0]))]()
		for _, change := range response.Changes {
			rows = append(rows, change.Row)
		}
	}
	return rows, err
}

func main() {
	ctx := context.Background()
	levels := map[string]tholos.Consistency{"LOCAL_QUORUM": tholos.LocalQuorum, "LOCAL_ONE": tholos.LocalOne}
	config := tholos.Config{Hosts: os.Args[1:], Consistency: levels[os.Getenv("AGENT_LEVEL")], CA: os.Getenv("AGENT_CA")}
	if config.CA != "" {
		config.User, config.PasswordFunc = "web", func(context.Context) (string, error) {
			password, err := os.ReadFile(os.Getenv("AGENT_PASSWORD_FILE"))
			return string(password), err
		}
	}
	a := agent{db: must(tholos.Connect(ctx, config))}
	asField := strings.NewReplacer("[", "\t", "]", "", " ", ",", "<nil>", "null")
	lines := bufio.NewScanner(os.Stdin)
	for lines.Buffer(nil, 16<<20); lines.Scan(); {
		words := strings.Split(lines.Text(), "\t")
		rows, err := a.run(ctx, words[0], words[1:])
		if errors.Is(err, tholos.ErrApplied) {
			fmt.Println("error\tapplied")
			continue
		}
		if err != nil {
			fmt.Printf("error\t%q\n", err)
			continue
		}
		var answer strings.Builder
		answer.WriteString("ok")
		for _, row := range rows {
			answer.WriteString(asField.Replace(fmt.Sprint(valuesOf(row))))
		}
		fmt.Println(answer.String())
	}
}
