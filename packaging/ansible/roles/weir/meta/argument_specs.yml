# SPDX-License-Identifier: Apache-2.0
---
argument_specs:
  main:
    short_description: Install, configure and upgrade a pair of Weir load balancers
    options:
      weir_version:
        description: The version in the package's file name.
        type: str
        required: true
      weir_package_dir:
        description: The directory on the control node that has the .deb or .rpm files. The default is the playbook's directory.
        type: str
      weir_address:
        description: The node's fixed address, at which its peer reaches it.
        type: str
        required: true
      weir_interface:
        description: The node's interface towards the clients. The default is the interface in the VIP's network.
        type: str
      weir_setup_options:
        description: The options of "weir setup" for a new pair. The role adds --shared, --peer and --interface.
        type: str
        required: true
      weir_config:
        description: A template with the proxies and shared settings. Without it, the role leaves the running revision unchanged.
        type: str
      weir_node_settings:
        description: EDN keys and values to add to the settings in /etc/weir/weir.edn. They must not repeat a key that "weir setup" wrote.
        type: str
      weir_wait_seconds:
        description: How long to retry each check that a node is ready and synchronized. The default is 120.
        type: int
