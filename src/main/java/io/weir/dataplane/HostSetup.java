package io.weir.dataplane;

import io.weir.dataplane.attach.Attachments;
import io.weir.dataplane.host.StackedDevices;
import io.weir.dataplane.host.Sysctls;
import io.weir.dataplane.maps.HostTables;
import io.weir.dataplane.maps.SettingsTable;
import io.weir.dataplane.upgrade.LoadedPrograms;
import io.weir.engine.image.Image;
import io.weir.engine.image.ServiceOptions;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Settings;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Attaches the BPF programs to interfaces, and sets the sysctls that they need. Engine thread only. */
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
    private boolean hasNonNatListener;

    HostSetup(Settings settings, LoadedPrograms loaded, SettingsTable settingsTable, HostTables tables) {
        this.settings = settings;
        this.attachments = loaded.attachments();
        this.settingsTable = settingsTable;
        this.tables = tables;
        this.sysctls = new Sysctls(loaded.record(), LOG::info);
        this.stacked = new StackedDevices(sysctls);
    }

    void attach(String name, Image.Hook hook) {
        Attachments.requireAttachable(name, hook);
        enableForwarding(name);
        attachments.attach(name, hook);
        enableLocalnet(name);
        refresh();
    }

    /**
     * Detaches from an interface. First stops XDP redirects to it, because many drivers need an attached XDP program to
     * accept redirects.
     */
    void detach(String name) {
        stopRedirects(name);
        sysctls.restoreLocalnet(Optional.of(name));
        stacked.restoreLocalnet(name);
        attachments.detach(name);
        refresh();
    }

    void stopRedirects(String name) {
        tables.stopRedirects(name);
        settingsTable.invalidateNextHops();
    }

    /** Rereads the NICs' features, which can change when XDP is attached. Also invalidates the cached next hops. */
    void refresh() {
        tables.refresh(attachments.names(), attachments.xdpInterfaces());
        settingsTable.invalidateNextHops();
        prepareStacked();
    }

    /**
     * Records a listener's forwarding mode. Returns true for the first plain NAT listener; the caller must then run
     * {@link #prepareAll} to enable IP forwarding.
     */
    boolean register(Image.Service service) {
        boolean hadNatListener = hasNatListener;
        boolean isNat = !service.options().has(ServiceOptions.Flag.FULL_NAT)
                && !service.options().has(ServiceOptions.Flag.DSR);
        hasNonNatListener |= !isNat;
        hasNatListener |= isNat;
        return isNat && !hadNatListener;
    }

    /**
     * Registers a target. Returns true if it is the first IPv6 target or the first IPv4 loopback target. These may need
     * more sysctls, so the caller must then run {@link #prepareAll}.
     */
    boolean register(Endpoint target) {
        boolean ipv6 = target.address().family() == IpAddress.Family.V6;
        boolean loopback = !ipv6 && target.address().isLoopback();
        boolean isNewKind = (ipv6 && !hasIpv6Target) || (loopback && !hasLoopbackTarget);
        hasIpv6Target |= ipv6;
        hasLoopbackTarget |= loopback;
        return isNewKind;
    }

    void prepareAll() {
        attachments.read().keySet().forEach(name -> {
            enableForwarding(name);
            enableLocalnet(name);
        });
        prepareStacked();
    }

    /**
     * Whether kernel IP forwarding is needed. Plain NAT needs it, but full NAT and DSR do not. Also returns true if no
     * listener has been added yet.
     */
    private boolean needsForwarding() {
        return hasNatListener || !hasNonNatListener;
    }

    private boolean needsLocalnet() {
        return settings.routeLocalnet().orElse(hasLoopbackTarget);
    }

    private void prepareStacked() {
        stacked.prepare(attachments.names(), needsForwarding(), hasIpv6Target, needsLocalnet());
    }

    /** Call this before attaching the data path, so that the first packet can be forwarded. */
    private void enableForwarding(String name) {
        if (needsForwarding()) {
            sysctls.forwardIpv4(name);
        }
        if (needsForwarding() && hasIpv6Target) {
            sysctls.forwardIpv6(name);
        }
        if (name.equals(Sysctls.LOOPBACK)) {
            sysctls.acceptLocal();
        }
    }

    /**
     * Enables route_localnet if needed. Call this after attaching the BPF programs. Without their filtering, the sysctl
     * would expose 127.0.0.0/8 to other hosts.
     */
    private void enableLocalnet(String name) {
        if (needsLocalnet()) {
            sysctls.routeLocalnet(name);
        }
    }
}
