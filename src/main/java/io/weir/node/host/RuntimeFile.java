// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import io.weir.linux.bpf.Pins;
import io.weir.linux.files.LineFile;
import io.weir.linux.files.OwnFiles;
import java.nio.file.Path;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * The files in {@code /run/weir}. Do not change their names or formats: scripts and older versions read them.
 *
 * <p>Each name is a format string. Argument 1 is the pin path's hash. Argument 2 is the pin path with URL-encoded
 * slashes, a form that shell scripts can easily compute.
 */
public enum RuntimeFile {
    /** Whether this host is ready to take the VIPs. World-readable, as keepalived's scripts may run as any user. */
    READY("ready/%2$s", OwnFiles.FOR_ALL, 1),
    /** The addresses that keepalived should move to the master. See {@link VipFile}. */
    VIPS("vips/%2$s", OwnFiles.FOR_ALL, 4),
    /** The VRRP roles that keepalived last reported. */
    ROLES("vips-%1$d", OwnFiles.FOR_ALL, 1),
    /** The VIPs that the node has seen on this host. */
    HELD_VIPS("held-%1$d", OwnFiles.FOR_ALL, 4),
    /** The addresses that the network routes to this host. See {@link RoutedAddresses}. */
    ROUTED("routed-%1$08x", OwnFiles.FOR_ALL, 4),
    /** The configuration's problems, one per line. {@code weir doctor} reads them here instead of from the API. */
    CONFIG_PROBLEMS("config-%1$d", OwnFiles.FOR_GROUP, 1),
    /** The health and recovery state of the targets. */
    HEALTH("health-%1$08x", OwnFiles.FOR_ALL, 256),
    /** A copy of the configuration revision that the node is running. */
    RUNNING_REVISION("running-%1$08x", OwnFiles.FOR_GROUP, 256),
    /** If this file exists, the node is in standby. The file disappears at reboot. See {@link StandbyFile}. */
    STANDBY("standby-%1$08x", OwnFiles.FOR_ALL, 1),
    /** Exists from a node's early cluster join until a start succeeds, or until {@code weir detach}. The file is empty. */
    EARLY_JOIN("joining-%1$08x", OwnFiles.FOR_ALL, 1),
    /** The result of the last reload. */
    RELOAD("reload-%1$d", OwnFiles.FOR_OWNER, 64);

    private final String pattern;
    private final String permissions;
    private final int maxMegabytes;

    RuntimeFile(String pattern, String permissions, int maxMegabytes) {
        this.pattern = pattern;
        this.permissions = permissions;
        this.maxMegabytes = maxMegabytes;
    }

    public Path path(Path pinPath) {
        String escaped = Pins.canonical(pinPath).toString().substring(1).replace("/", "%2f");
        // With any locale, even Locale.ROOT, formatting a number would load the locale data during the start.
        return OwnFiles.RUN_DIR.resolve(String.format((Locale) null, pattern, PinLock.pathHash(pinPath), escaped));
    }

    public LineFile of(Path pinPath) {
        return at(path(pinPath));
    }

    public LineFile at(Path path) {
        return new LineFile(path, permissions, maxMegabytes << 20);
    }

    public static void removeAfterDetach(Path pinPath) {
        Stream.of(READY, VIPS, CONFIG_PROBLEMS, HEALTH, RUNNING_REVISION, HELD_VIPS, ROUTED, EARLY_JOIN)
                .forEach(file -> file.of(pinPath).remove());
    }
}
