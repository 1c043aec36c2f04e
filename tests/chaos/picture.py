"""One SVG picture of a run. Time runs to the right; each machine and each activity of a client has a row."""
import html
import time

import verdicts
from world import World

LEFT, TOP, WIDTH, ROW = 150, 170, 1300, 13
COLOURS = {"failed": "#c00", "expected": "#d80", "limit": "#a5c", "excused": "#888"}
HARMLESS = {"healthy", "restart", "replace", "burst", "publish", "joining", "added-watches", "crowd", "move-backup", "use-safe-copy"}


class Picture:
    def __init__(self, world: World) -> None:
        self._world, self._journal = world, world.journal
        self._end, self._y = time.monotonic(), TOP
        self._shapes: list[str] = []

    def svg(self) -> str:
        self._host("site", "", {})
        for machine, times in self._world.observer.served.items():
            self._host(machine.name, machine.name, {"serves": times})
        for client in self._world.clients.values():
            self._host(client.name, client.name, {name: [ended for _, ended in rounds] for name, rounds in client.successes.items()})
        for name in self._world.fleet_hosts:
            self._host(name, name, {})
        label_x = 0.0
        for at, step in self._journal.steps:
            label_x = max(self._x(at), label_x + 14)
            self._shapes.append(f'<path d="M{label_x} {TOP - 16}L{self._x(at)} {TOP - 4}V{self._y}" fill="none" stroke="#0004"/>')
            self._text(label_x, TOP - 18, step, f'transform="rotate(-55 {label_x} {TOP - 18})"')
        duration = int(self._end - self._journal.began)
        for second in range(0, duration + 1, 10 * (duration // 300 + 1)):
            self._text(self._x(self._journal.began + second), self._y + ROW, f"{second} s")
        self._text(4, ROW, " ".join(self._world.site.features()))
        self._text(4, self._y + 2.5 * ROW, "green: a success; red bar: a fault; blue bar: another step; dot: a finding (red: failed, orange: expected, purple: a limit of safety, grey: excused)")
        return (f'<svg xmlns="http://www.w3.org/2000/svg" width="{LEFT + WIDTH + 100}" height="{self._y + 3 * ROW}" font-family="sans-serif" font-size="11">'
                '<rect width="100%" height="100%" fill="white"/>\n' + "\n".join(self._shapes) + "</svg>\n")

    def _host(self, title: str, name: str, successes: dict[str, list[float]]) -> None:
        self._shapes.append(f'<path d="M0 {self._y}H{LEFT + WIDTH}" stroke="#bbb"/>')
        self._text(4, self._y + ROW - 2, title, 'font-weight="bold"')
        for activity, times in successes.items():
            self._row(activity, [self._bar(at, at, "#2a7") for at in times])
        periods = [period for period in self._journal.periods if period.host == name]
        for kind in dict.fromkeys(period.name for period in periods):
            self._row(kind, [self._bar(one.begin, one.end, "#8bd" if kind in HARMLESS else "#e99") for one in periods if one.name == kind])
        hosts = self._world.clients.keys() | self._world.cluster.nodes.keys() | self._world.fleet_hosts.keys()
        findings = [finding for finding in self._journal.findings if (finding.who if finding.who in hosts else "") == name]
        for rule in dict.fromkeys(finding.rule for finding in findings):
            self._row(rule, [f'<circle cx="{self._x(one.at)}" cy="{self._y + ROW / 2}" r="4" fill="{COLOURS[verdicts.judge(one)[0]]}">'
                             f'<title>{html.escape(ascii(one.text))}</title></circle>' for one in findings if one.rule == rule])
        self._y += 4

    def _row(self, label: str, shapes: list[str]) -> None:
        self._text(60, self._y + ROW - 2, label)
        self._shapes += shapes
        self._y += ROW

    def _bar(self, begin: float, end: float, colour: str) -> str:
        return f'<rect x="{self._x(begin)}" y="{self._y + 2}" width="{max(2, self._x(end) - self._x(begin)):.1f}" height="{ROW - 3}" fill="{colour}"/>'

    def _text(self, x: float, y: float, text: str, attributes: str = "") -> None:
        self._shapes.append(f'<text x="{x}" y="{y}" {attributes}>{html.escape(text)}</text>')

    def _x(self, at: float) -> float:
        return round(LEFT + WIDTH * (min(at, self._end) - self._journal.began) / (self._end - self._journal.began), 1)
