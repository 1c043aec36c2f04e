package conclave

import (
	"crypto/tls"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode/utf8"
)

var (
	settingLine = regexp.MustCompile(`^\s*(?:([\w-]+)\s*=\s*(?:"([^"\\]+)"|'([^']+)')\s*)?(?:#.*)?$`)
	settingName = regexp.MustCompile(`^(endpoints|cacert|cert|key|server-name|user|password-file)$`)
	nativePort  = regexp.MustCompile(`:7400\b([^:\]]|$)`)
	lineEnd     = regexp.MustCompile(`\r\n?|\n`)
)

func readLines(path string) ([]string, error) {
	const bytesMax = 1 << 16
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, bytesMax+1))
	text := strings.TrimPrefix(string(content), "\ufeff")
	if err == nil && (len(content) > bytesMax || !utf8.ValidString(text) || strings.Contains(text, "\x00")) {
		err = fmt.Errorf("%s: expected up to 64 KiB of text; save the file as UTF-8", path)
	}
	return lineEnd.Split(text, -1), err
}

func readPassword(path string) (string, error) {
	lines, err := readLines(path)
	if err != nil {
		return "", err
	}
	if lines[0] == "" {
		return "", fmt.Errorf("%s has no password in its first line", path)
	}
	return lines[0], nil
}

// readConnectionFile returns the settings by name, with absolute paths. docs/operate/setup.md has the format.
func readConnectionFile(path string) (map[string]string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	if found, err := os.Stat(path); err == nil && found.IsDir() {
		path = filepath.Join(path, "connection.toml")
	}
	lines, err := readLines(path)
	if err != nil {
		return nil, fmt.Errorf("the connection file: %w", err)
	}
	file := map[string]string{}
	for i, line := range lines {
		switch parts := settingLine.FindStringSubmatch(line); {
		case parts == nil:
			return nil, fmt.Errorf(`%s:%d: expected NAME = "VALUE", with a value that is not empty and has no escapes`, path, i+1)
		case parts[1] == "":
		case !settingName.MatchString(parts[1]) || file[parts[1]] != "":
			return nil, fmt.Errorf("%s:%d: the setting %s is unknown, or set twice", path, i+1, parts[1])
		default:
			file[parts[1]] = parts[2] + parts[3]
		}
	}
	for _, name := range []string{"cacert", "cert", "key", "password-file"} {
		if file[name] != "" && !filepath.IsAbs(file[name]) {
			file[name] = filepath.Join(filepath.Dir(path), file[name])
		}
	}
	for _, need := range [][2]string{{"cert", "key"}, {"key", "cert"}, {"password-file", "user"}} {
		if file[need[0]] != "" && file[need[1]] == "" {
			return nil, fmt.Errorf("%s: %s requires %s", path, need[0], need[1])
		}
	}
	if file["endpoints"] == "" {
		return nil, fmt.Errorf("%s: endpoints is missing", path)
	}
	if file["server-name"] != "" && file["cacert"]+file["cert"] == "" {
		return nil, fmt.Errorf("%s: server-name requires cacert", path)
	}
	return file, nil
}

// httpEndpoints changes the port: `setup` lists that of the native protocol, and its ports are fixed.
func httpEndpoints(file map[string]string) string {
	return nativePort.ReplaceAllString(file["endpoints"], ":7402$1")
}

// endpointsInFile returns nil if the endpoints are not the file's, or if the file is unusable now.
func (c *credentials) endpointsInFile() []string {
	if !c.hasEndpoints {
		return nil
	}
	file, err := readConnectionFile(c.config.ConnectionFile)
	if err != nil {
		return nil
	}
	urls, _ := c.config.parseEndpoints(httpEndpoints(file))
	return urls
}

// useConnectionFile fills in what the Config leaves open. A login in the Config replaces the file's whole login.
func (c *credentials) useConnectionFile(endpoints *string) error {
	config := c.config
	file, err := readConnectionFile(config.ConnectionFile)
	if err != nil {
		return err
	}
	config.ConnectionFile, _ = filepath.Abs(config.ConnectionFile) // the program may change its directory; the read has checked this
	c.hasEndpoints = *endpoints == ""
	setDefault(endpoints, httpEndpoints(file))
	if config.TLS == nil || config.TLS.RootCAs == nil {
		setDefault(&config.CAFile, file["cacert"])
	}
	if file["cert"] != "" {
		setDefault(&config.TLS, &tls.Config{})
	}
	c.serverName = file["server-name"]
	if config.User+config.CertFile != "" || config.TLS != nil && (config.TLS.Certificates != nil || config.TLS.GetClientCertificate != nil) {
		return nil
	}
	config.CertFile, config.KeyFile, c.passwordFile = file["cert"], file["key"], file["password-file"]
	if c.passwordFile != "" {
		config.User = file["user"]
		config.Password, err = readPassword(c.passwordFile)
	}
	return err
}
