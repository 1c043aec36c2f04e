#include <cstdlib>
#include <fstream>
#include <nlohmann/json.hpp>

#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"
#include "render/host_resolver.hpp"
#include "render/template_file.hpp"
#include "render/template_text.hpp"

namespace conclave::discovery::templates {
namespace {

using Lines = std::vector<std::string>;

recipes::core::ServiceRecord instance_at(const std::string& address, std::uint16_t port = 80) {
  recipes::core::ServiceRecord record;
  record.address = address;
  record.port = port;
  return record;
}

/// After an error, the text is its message.
Filled filled_from(const Result<mustache::Template>& page, const TemplateData& data) {
  const auto filled = page ? fill_template(*page, data) : fail(page.error());
  return filled ? *filled : Filled{filled.error().context, {}, {}};
}
Filled fill(const std::string& text, const TemplateData& data = {}) {
  return filled_from(mustache::Template::parse({"t", text}), data);
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the specification's examples.
mustache::Value value_of(const nlohmann::json& json) {
  if (json.is_null()) return {};
  if (json.is_boolean()) return mustache::flag(json.get<bool>());
  if (json.is_primitive()) return mustache::text(json.is_string() ? json.get<std::string>() : json.dump());
  mustache::List elements;
  mustache::Record fields;
  for (const auto& item : json.items()) {
    elements.push_back(value_of(item.value()));
    fields.emplace_back(item.key(), elements.back());
  }
  return json.is_array() ? mustache::list(elements) : mustache::record(fields);
}

void append_html(std::string& output, std::string_view text) {
  const std::map<char, std::string> entities{{'&', "&amp;"}, {'"', "&quot;"}, {'<', "&lt;"}, {'>', "&gt;"}};
  for (const char c : text) output += entities.contains(c) ? entities.at(c) : std::string(1, c);
}

}  // namespace

// Hidden, because it needs a checkout of https://github.com/mustache/spec. Decision 0180 has the command.
TEST_CASE("templates follow the required modules of Mustache's specification", "[.mustache]") {
  const char* const directory = std::getenv("MUSTACHE_SPECS");
  REQUIRE(directory != nullptr);
  for (const char* const module : {"comments", "delimiters", "interpolation", "inverted", "partials", "sections"}) {
    const auto file = nlohmann::json::parse(std::ifstream(std::string(directory) + "/" + module + ".json"));
    for (const nlohmann::json& example : file.at("tests")) {
      INFO(module << ": " << example.at("name").get<std::string>());
      const auto load = [&](const std::string& name) -> Result<std::optional<mustache::Source>> {
        if (!example.contains("partials") || !example.at("partials").contains(name)) return std::optional<mustache::Source>();
        return std::optional(mustache::Source{name, example.at("partials").at(name).get<std::string>()});
      };
      const auto page = mustache::Template::parse({"t", example.at("template").get<std::string>()}, load);
      const auto rendered = page ? page->render(value_of(example.at("data")), append_html) : fail(page.error());
      CHECK((rendered ? rendered->text : rendered.error().context) == example.at("expected").get<std::string>());
    }
  }
}

TEST_CASE("templates escape untrusted text") {
  TemplateData data;
  data.services["a \"b\"\n}"]["x/1"] = instance_at("10.0.0.1");
  data.services["web"]["1"] = instance_at("10.0.0.2 check\nserver evil");
  data.services["web"]["2"] = instance_at("::1");
  data.keys = {{"limit", "5\n6"}, {"odd", "\t\xC2\x85\xE2\x80\xA8\xC3\xA9"}};
  CHECK(fill("{{#services}}{{word}}=\"{{name}}\";{{/services}}", data).text ==
        "a_20_22b_22_0A_7D=\"a \\\"b\\\"\\n}\";web=\"web\";");
  CHECK(fill("{{#service.web}}{{word}} {{{place}}};{{/service.web}}", data).text == "2 [::1]:80;");
  CHECK(fill("{{key.limit}} {{{key.limit}}}", data).text == "5\\n6 5\n6");
  CHECK(fill("{{key.odd}}", data).text == "\\u0009\\u0085\\u2028\xC3\xA9");
  // Names that differ stay different.
  data.services.clear();
  for (const char* const name : {"a/b", "a_2Fb", "a_b", "a_5F2Fb"}) data.services[name];
  CHECK(fill("{{#services}}{{word}} {{/services}}", data).text == "a_2Fb a_5F2Fb a_5F5F2Fb a_b ");
}

TEST_CASE("templates find keys, services, settings and metadata whose names have dots") {
  TemplateData data;
  data.keys = {{"db", "a"}, {"db.host", "b"}, {"/pool.size", "c"}};
  data.settings = {{"tls.file", "d"}};
  data.services["pay.v3"]["1"] = instance_at("10.0.0.1");
  data.services["pay.v3"]["1"].meta["k8s.zone"] = "e";
  const Filled filled = fill(
      "{{key.db}}{{key.db.host}}{{key.pool.size}}{{set.tls.file}}{{#service.pay.v3}}{{meta.k8s.zone}}"
      "{{/service.pay.v3}} {{#keys}}{{key.db}}{{/keys}} {{#key}}{{db.host}}{{/key}}",
      data);
  CHECK(filled.text == "abcde aaa b");
  CHECK(filled.mistakes.empty());
}

TEST_CASE("a template names what it cannot find, once and with its line") {
  TemplateData data;
  data.services["web"] = {{"1", instance_at("10.0.0.1")}, {"2", instance_at("10.0.0.2")}};
  const Filled filled = fill(
      "{{key.size}}\n{{#service.web}}{{prot}}{{tags}}{{/service.web}}\n{{#servces}}x{{/servces}}{{> head}}\n"
      "{{#service.wbe}}{{/service.wbe}}",
      data);
  CHECK(filled.mistakes == Lines{"t:1: 'key.size' is not defined", "t:2: 'prot' is not defined",
                                 "t:2: 'tags' has several values and cannot be printed; use a section",
                                 "t:3: 'servces' is not defined", "t:3: 'head' is not a file beside the template"});
  CHECK(filled.notes == Lines{"the template names service 'wbe', which is not registered"});
}

TEST_CASE("a name with a default or a guard is optional, and an empty value is false") {
  TemplateData data;
  data.keys["empty"] = "";
  const Filled filled = fill("{{set.a}}{{^set.a}}1{{/set.a}}{{#key.b}}{{key.b}}{{/key.b}}{{^key.empty}}2{{/key.empty}}", data);
  CHECK(filled.text == "12");
  CHECK(filled.mistakes.empty());
}

TEST_CASE("unused settings and keys without a prefix are mistakes") {
  const auto page = mustache::Template::parse({"t", "{{set.size}}{{key.a}}"});
  REQUIRE(page);
  CHECK(flag_mistakes(*page, {{"size", "1"}}, true).empty());
  CHECK(flag_mistakes(*page, {{"sise", "1"}}, false) == Lines{"--set sise: the template does not use this setting; it uses size",
                                                              "the template uses keys, but there is no --keys PREFIX"});
}

TEST_CASE("a syntax error names its line") {
  CHECK(fill("a\nb\n{{#open}}\n").text == "t:3: invalid template: unclosed section \"open\"");
  CHECK(fill("a\n{{/shut}}").text == "t:2: invalid template: unopened section \"shut\"");
  CHECK(fill("\n\n\n{{name").text == "t:4: invalid template: unclosed tag");
  CHECK(fill("\n{{ range service \"db\" }}{{ end }}").text.starts_with("t:2: invalid template: {{range service \"db\"}} is Go's"));
}

TEST_CASE("lines with only comments, delimiters or section tags leave nothing behind") {
  CHECK(fill("a\r\n  {{! note }}\r\n{{=< >=}}\r\n<#services><#instances>\r\nx\r\n</instances></services>\r\nb\r\n").text ==
        "a\r\nb\r\n");
}

TEST_CASE("a template can write nested JSON lists") {
  const std::string text = R"([{{#instances}}["{{service_name}}"{{#tags}}{{#first}},[{{/first}}"{{.}}"{{^last}},{{/last}})"
                           R"({{#last}}]{{/last}}{{/tags}}]{{^last}},{{/last}}{{/instances}}])";
  TemplateData data;
  CHECK(fill(text, data).text == "[]");
  data.services["a"]["1"] = data.services["b"]["1"] = instance_at("10.0.0.1");
  data.services["a"]["1"].tags = {"x", "y"};
  data.services["c"]["1"] = instance_at("10.0.0.1", 0);
  CHECK(fill(text, data).text == R"([["a",["x","y"]],["b"]])");
}

TEST_CASE("routes merge names that differ in case, put longer names first, and name what they leave out") {
  TemplateData data;
  for (const char* const name : {"Pay", "pay", "pay.v3", "db_01", "a/b", "a_2fb", "x..y"})
    data.services[name]["1"] = instance_at("10.0.0.1");
  const std::string text = "{{#routes}}{{host}}={{#instances}}{{server}},{{/instances}} {{/routes}}";
  CHECK(fill(text, data).text == "a_2fb=1, db_01=1, pay.v3=1, pay=1,1:1, ");
  CHECK(fill(text, data).notes.back().starts_with("requests for service 'pay.v3' will go to service 'Pay'"));
  data.settings["domain"] = "example.org";
  CHECK(fill(text, data).notes == Lines{"left out service 'a/b': its host name 'a_2fb' belongs to service 'a_2fb'",
                                        "left out service 'x..y': its name cannot be a host name"});
}

TEST_CASE("a default service that is not registered is named") {
  TemplateData data;
  data.settings["default"] = "Pay";
  const std::string& text = *builtin_template("haproxy");
  CHECK(fill(text, data).notes == Lines{"--set default: service 'pay' is not registered"});
  data.services["PAY"];
  CHECK(fill(text, data).notes.empty());
}

TEST_CASE("resolved lists each address of a host name, and names the instances without one") {
  TemplateData data;
  data.services["db"] = {{"1", instance_at("two.test")}, {"2", instance_at("none.test")}, {"3", instance_at("10.0.0.3")}};
  CHECK(host_names_in(data.services) == std::set<std::string>{"none.test", "two.test"});
  data.hosts = {{"two.test", {{"10.0.0.1", "fd00::1"}, ""}}, {"none.test", {{}, "no such name"}}};
  const Filled filled = fill("{{#routes}}{{#resolved}}{{place}} {{/resolved}}{{/routes}}", data);
  CHECK(filled.text == "10.0.0.1:80 [fd00::1]:80 10.0.0.3:80 ");
  CHECK(filled.notes == Lines{"left out instance '2' of service 'db': cannot resolve 'none.test': no such name"});
}

TEST_CASE("the resolver reports an answer that came after its timeout") {
  HostResolver resolver;
  const std::set<std::string> names{"127.0.0.9"};  // a literal, so that no name server is asked
  if (resolver.resolve(names, {}).at("127.0.0.9").addresses.empty()) CHECK(resolver.refresh());
  CHECK(resolver.resolve(names, {}).at("127.0.0.9").addresses == names);
  resolver.expire();
  CHECK_FALSE(resolver.refresh());
}

TEST_CASE("a template file keeps its line ends, indents its partials, and is read again once it stops changing") {
  const test::ScratchDir scratch;
  const std::string path = scratch.path() / "main", part = scratch.path() / "part.mustache";
  std::ofstream(path) << "\xEF\xBB\xBFtop:\r\n  {{> part}}\r\n";
  std::ofstream(part) << "a\nb\n";
  TemplateFile file(path, "");
  CHECK(filled_from(file.load(), {}).text == "top:\r\n  a\n  b\n");
  for (int i = 0; i < 2; ++i) CHECK_FALSE(file.poll_changed());
  std::ofstream(part) << "{{> part}}{{> part}}";
  CHECK_FALSE(file.poll_changed());
  CHECK(file.poll_changed());
  CHECK(filled_from(file.load(), {}).text == part + ":1: invalid template: the partial 'part' includes itself without end");
  CHECK_FALSE(file.poll_changed());
}

}  // namespace conclave::discovery::templates
