name: Bug report
description: Weir does not work as its manual says.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: |
        Reports are public. Remove keys, tokens, passwords and any addresses that you want to keep private.
        Report a vulnerability privately, as SECURITY.md describes.
  - type: textarea
    id: problem
    attributes:
      label: What happened?
      description: List the steps that cause the problem, what you expected, and what you saw instead.
    validations:
      required: true
  - type: textarea
    id: doctor
    attributes:
      label: Output of weir doctor
      description: Run `sudo weir doctor` on each node. If Weir cannot be installed, paste that error instead.
      render: text
    validations:
      required: true
  - type: textarea
    id: versions
    attributes:
      label: Versions
      description: Paste the output of `weir --version; uname -rm; grep PRETTY_NAME /etc/os-release`.
      render: text
    validations:
      required: true
  - type: dropdown
    id: installation
    attributes:
      label: How did you install Weir?
      options: [.deb, .rpm, Tarball, Container image, Source tree]
    validations:
      required: true
  - type: textarea
    id: configuration
    attributes:
      label: Configuration
      description: Paste `/etc/weir/weir.edn`. With a shared configuration, add the output of `sudo weir history current`.
      render: clojure
  - type: textarea
    id: log
    attributes:
      label: Status and log
      description: Paste the output of `sudo weir status -v` and `sudo journalctl -u weir -u keepalived -n 100`.
      render: text
