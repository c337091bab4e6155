package io.weir.cli.doctor;

import io.weir.config.setup.Network.Held;
import io.weir.model.Desired;
import io.weir.model.Proxy;
import io.weir.node.host.PinLock;
import io.weir.node.host.RuntimeFile;
import io.weir.node.vip.VipWatch;
import io.weir.policy.VipRole;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/**
 * The VRRP roles that keepalived has reported to the node.
 *
 * @param isUsed whether the configuration expects keepalived
 * @param roles the role in each VRRP instance; empty if no node is running, because saved roles may be stale
 */
public record Vrrp(boolean isUsed, Map<String, VipRole> roles) {

    public static Vrrp of(Desired desired) {
        Path pins = desired.settings().pinPath();
        boolean isUsed = desired.settings().control().vrrpNotifyFifo().isPresent();
        return new Vrrp(
                isUsed,
                isUsed && PinLock.holder(pins).isPresent() ? VipWatch.lastKnown(RuntimeFile.ROLES.of(pins)) : Map.of());
    }

    boolean isBackupOfAll() {
        return !roles.isEmpty() && roles.values().stream().allMatch(VipRole.Backup.class::isInstance);
    }

    /**
     * Whether this node is a VRRP standby for the proxy. That is so if the node lacks the proxy's VIP, or if none of
     * its VRRP instances is in the master state.
     */
    boolean standsBy(Proxy proxy, List<Held> addresses) {
        boolean lacksVip = proxy.listen()
                .address()
                .filter(vip ->
                        addresses.stream().noneMatch(held -> held.address().equals(vip)))
                .isPresent();
        return isUsed
                && (lacksVip
                        || (!roles.isEmpty() && roles.values().stream().noneMatch(VipRole.Master.class::isInstance)));
    }
}
