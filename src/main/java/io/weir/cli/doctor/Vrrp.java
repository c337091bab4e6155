package io.weir.cli.doctor;

import io.weir.config.setup.Network.IfAddress;
import io.weir.model.Desired;
import io.weir.model.IpAddress;
import io.weir.model.Proxy;
import io.weir.node.host.PinLock;
import io.weir.node.host.RuntimeFile;
import io.weir.node.vip.VipWatch;
import io.weir.policy.VipRole;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The VRRP roles that keepalived has reported to the node.
 *
 * @param isUsed whether the configuration expects keepalived
 * @param roles the role in each VRRP instance; empty if Weir is not running, because the saved roles may then be stale
 */
public record Vrrp(boolean isUsed, Map<String, VipRole> roles) {

    public static Vrrp of(Desired desired) {
        Path pins = desired.settings().pinPath();
        boolean isUsed = desired.settings().control().vrrpNotifyFifo().isPresent();
        return new Vrrp(
                isUsed,
                isUsed && PinLock.holderPid(pins).isPresent()
                        ? VipWatch.lastKnown(RuntimeFile.ROLES.of(pins))
                        : Map.of());
    }

    boolean isBackupOfAll() {
        return !roles.isEmpty() && roles.values().stream().allMatch(VipRole.Backup.class::isInstance);
    }

    boolean isBackupFor(Proxy proxy, List<IfAddress> addresses) {
        Optional<IpAddress> vip = proxy.listen().address();
        boolean lacksVip =
                vip.isPresent() && addresses.stream().map(IfAddress::address).noneMatch(vip.get()::equals);
        boolean isNotMaster = !roles.isEmpty() && roles.values().stream().noneMatch(VipRole.Master.class::isInstance);
        return isUsed && (lacksVip || isNotMaster);
    }
}
