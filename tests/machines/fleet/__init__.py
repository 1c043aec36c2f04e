"""Debian machines with a live systemd and real reboots, under software emulation.

    image      the disk image and the kernel of each Debian release
    network    the closed network of the guests and the test
    guest      one machine: boot, commands, files, reboot
    share      a folder that all guests mount
    node       a guest as a node of Kubernetes
    packages   the Debian packages under test
    case       the base class of the tests, with the settings that they share
    web_fleet  the base class of the tests with a web service behind a balancer
    recorder   collects what jobs and hooks report
    load       requests, writes and jobs that go on during a rollout
"""
