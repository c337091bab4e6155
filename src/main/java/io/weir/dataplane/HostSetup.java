package io.weir.dataplane;

import io.weir.dataplane.attach.Attachments;
import io.weir.dataplane.host.HostRecord;
import io.weir.dataplane.host.StackedDevices;
import io.weir.dataplane.host.Sysctls;
import io.weir.dataplane.maps.HostTables;
import io.weir.dataplane.maps.SettingsTable;
import io.weir.engine.image.Image;
import io.weir.engine.image.ServiceOptions;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Settings;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Attaches the data path to interfaces. When attachments, listeners or targets change, updates the sysctls and the BPF
 * maps that describe the host. Only the engine's thread may use this class.
 */
final class HostSetup {

    private static final Logger LOG = LoggerFactory.getLogger(HostSetup.class);

    private final Settings settings;
    private final Attachments attachments;
    private final SettingsTable settingsTable;
    private final HostTables tables;
    private final Sysctls sysctls;
    private final StackedDevices stacked;

    private boolean hasIpv6Target;
    private boolean hasLoopbackTarget;
    private boolean hasNatListener;
    private boolean hasOtherListener;

    HostSetup(
            Settings settings,
            Attachments attachments,
            SettingsTable settingsTable,
            HostTables tables,
            HostRecord record) {
        this.settings = settings;
        this.attachments = attachments;
        this.settingsTable = settingsTable;
        this.tables = tables;
        this.sysctls = new Sysctls(record);
        this.stacked = new StackedDevices(sysctls);
    }

    void attach(String name, Image.Hook hook) {
        Attachments.requirePossible(name, hook);
        enableForwarding(name);
        attachments.attach(name, hook);
        openLocalnet(name);
        refresh();
    }

    /**
     * Detaches the data path from an interface. First stops XDP redirects to that interface, because many drivers
     * accept redirects only while an XDP program is attached.
     */
    void detach(String name) {
        stopRedirects(name);
        log(sysctls.closeLocalnet(Optional.of(name)));
        log(stacked.closeLocalnet(name));
        attachments.detach(name);
        refresh();
    }

    void stopRedirects(String name) {
        tables.stopRedirects(name);
        settingsTable.raiseGeneration();
    }

    /** Rereads the NICs' features, which can change when XDP is attached. Also invalidates the cached next hops. */
    void refresh() {
        tables.refresh(attachments.names(), attachments.withXdp());
        settingsTable.raiseGeneration();
        prepareStacked();
    }

    /**
     * Records whether a listener uses plain NAT. Returns true for the first listener that does. The caller must then
     * run {@link #prepareAll}, which enables IP forwarding.
     *
     * <p>Forwarding can be off even if this is the very first listener of this process. An earlier process without NAT
     * listeners may have attached the interfaces without enabling forwarding.
     */
    boolean note(Image.Service service) {
        boolean hadNatListener = hasNatListener;
        boolean isNat = !service.options().has(ServiceOptions.Flag.FULL_NAT)
                && !service.options().has(ServiceOptions.Flag.DSR);
        hasOtherListener |= !isNat;
        hasNatListener |= isNat;
        return isNat && !hadNatListener;
    }

    /**
     * Records whether a target has an IPv6 address or an IPv4 loopback address. Each kind needs extra kernel settings.
     * Returns true for the first target of each kind, to tell the caller to run {@link #prepareAll}.
     */
    boolean note(Endpoint target) {
        boolean ipv6 = target.address().family() == IpAddress.Family.V6;
        boolean loopback = !ipv6 && target.address().isLoopback();
        boolean isNewKind = (ipv6 && !hasIpv6Target) || (loopback && !hasLoopbackTarget);
        hasIpv6Target |= ipv6;
        hasLoopbackTarget |= loopback;
        return isNewKind;
    }

    /** Applies the kernel settings to all attached interfaces. */
    void prepareAll() {
        attachments.read().keySet().forEach(name -> {
            enableForwarding(name);
            openLocalnet(name);
        });
        prepareStacked();
    }

    /**
     * Whether the kernel must forward IP packets. Only plain NAT needs this; full NAT and direct server return do not.
     * The result is true while no listener is known yet. It is also true once a plain NAT listener has been added, even
     * if that listener is removed later.
     */
    private boolean forwards() {
        return hasNatListener || !hasOtherListener;
    }

    private boolean needsLocalnet() {
        return settings.routeLocalnet().orElse(hasLoopbackTarget);
    }

    private void prepareStacked() {
        log(stacked.prepare(attachments.names(), forwards(), hasIpv6Target, needsLocalnet()));
    }

    /** Call this before attaching the data path, so that the first packet can be forwarded. */
    private void enableForwarding(String name) {
        if (forwards()) {
            log(sysctls.forwardIpv4(name));
        }
        if (forwards() && hasIpv6Target) {
            log(sysctls.forwardIpv6(name));
        }
        if (name.equals(Sysctls.LOOPBACK)) {
            log(sysctls.acceptLocal());
        }
    }

    /**
     * Sets route_localnet, which lets the data path forward clients' packets to targets in 127.0.0.0/8. The setting
     * would also let other hosts send directly to loopback addresses. The data path blocks such packets, so attach it
     * before calling this method.
     */
    private void openLocalnet(String name) {
        if (needsLocalnet()) {
            log(sysctls.routeLocalnet(name));
        }
    }

    private void log(List<String> lines) {
        lines.forEach(line -> LOG.info("{}", line));
    }
}
