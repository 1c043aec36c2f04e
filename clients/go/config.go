package conclave

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"time"
)

// Config holds the settings of a client. The zero value has the defaults.
type Config struct {
	TTL     time.Duration // how long holds outlast a dead client, rounded up to seconds; default 10 s
	Timeout time.Duration // limits a call that does not wait for its turn, with its repeats; default 15 s
	Owner   string        // shown to others as the holder; default HOST:PID

	// The files are read for each connection. While they are missing or do not match, the last good ones serve.
	CAFile            string      // the CA of the members, in PEM; default: the system's
	CertFile, KeyFile string      // a client certificate
	TLS               *tls.Config // further settings; this or any of the files turns TLS on
	User, Password    string      // not needed if the certificate names the user

	ConnectionFile string // or its folder, as `conclavectl setup user` writes it; the fields above win over it
	Log            Logger // gets failed members, lost leases and failed items; default: only a refused acknowledgement in Work, once
}

// A Logger, such as a *log.Logger, may be called by several goroutines at once, and must not block.
type Logger interface {
	Printf(format string, arguments ...any)
}

func (config *Config) logf(format string, arguments ...any) {
	if config.Log != nil {
		config.Log.Printf("conclave: "+format, arguments...)
	}
}

func (config *Config) usesTLS() bool {
	return config.TLS != nil || config.CAFile != "" || config.CertFile != ""
}

func setDefault[T comparable](field *T, value T) {
	if *field == *new(T) {
		*field = value
	}
}

func (config *Config) complete(endpoints *string) (*credentials, error) {
	switch {
	case config.TTL != 0 && config.TTL < time.Second:
		return nil, fmt.Errorf("TTL is %v, but must be at least 1s", config.TTL)
	case config.Timeout < 0 || config.Timeout > receiptLife: // a later repeat of a push might push again
		return nil, fmt.Errorf("Timeout must be between 0 and %v", receiptLife)
	case (config.User == "") != (config.Password == ""):
		return nil, errors.New("User and Password must be given together")
	case (config.CertFile == "") != (config.KeyFile == ""):
		return nil, errors.New("CertFile and KeyFile must be given together")
	}
	host, _ := os.Hostname() // the process ID alone will do
	config.TTL = (config.TTL + time.Second - 1).Truncate(time.Second)
	setDefault(&config.TTL, 10*time.Second)
	setDefault(&config.Timeout, 15*time.Second)
	setDefault(&config.Owner, fmt.Sprintf("%s:%d", host, os.Getpid()))
	config.TLS = config.TLS.Clone()
	c := &credentials{config: config}
	if *endpoints == "" {
		if setDefault(&config.ConnectionFile, os.Getenv("CONCLAVE_CONNECTION")); config.ConnectionFile == "" {
			return nil, errors.New("name the endpoints or a ConnectionFile, or set CONCLAVE_CONNECTION")
		}
	}
	if config.ConnectionFile != "" {
		if err := c.useConnectionFile(endpoints); err != nil {
			return nil, err
		}
	}
	return c, c.loadTLS()
}

// credentials follows the files of a Config as they are renewed.
type credentials struct {
	config                   *Config
	passwordFile, serverName string
	hasEndpoints             bool // they come from the connection file
	lastGood                 atomic.Pointer[tls.Config]
}

func (c *credentials) forConnection() *tls.Config {
	if err := c.loadTLS(); err != nil {
		c.config.logf("%v; using the previous files", err)
	}
	return c.lastGood.Load()
}

func (c *credentials) loadTLS() error {
	config, loaded := c.config, c.config.TLS.Clone()
	setDefault(&loaded, &tls.Config{})
	setDefault(&loaded.ServerName, c.serverName)
	loaded.NextProtos = []string{"h2", "http/1.1"}
	if strings.Contains(os.Getenv("GODEBUG"), "http2client=0") { // net/http would not speak what was agreed
		loaded.NextProtos = nil
	}
	if config.CAFile != "" {
		pem, err := os.ReadFile(config.CAFile)
		if err != nil {
			return fmt.Errorf("CAFile: %w", err)
		}
		if loaded.RootCAs = x509.NewCertPool(); !loaded.RootCAs.AppendCertsFromPEM(pem) {
			return fmt.Errorf("CAFile: %s has no certificate in PEM", config.CAFile)
		}
	}
	if config.CertFile != "" {
		pair, err := tls.LoadX509KeyPair(config.CertFile, config.KeyFile)
		if err != nil {
			return fmt.Errorf("CertFile %s with KeyFile %s: %w", config.CertFile, config.KeyFile, err)
		}
		loaded.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	c.lastGood.Store(loaded)
	return nil
}

func (c *credentials) password() string {
	if password, err := readPassword(c.passwordFile); err == nil {
		return password
	}
	return c.config.Password
}
