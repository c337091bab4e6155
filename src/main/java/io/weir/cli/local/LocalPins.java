package io.weir.cli.local;

import io.weir.admin.metrics.ReloadCounts;
import io.weir.cli.CommandFailure;
import io.weir.cli.ExitCode;
import io.weir.cli.Failures;
import io.weir.cli.PinnedNode;
import io.weir.cli.PinnedStatusView;
import io.weir.cli.doctor.PinnedStatus;
import io.weir.dataplane.PinnedDataplane;
import io.weir.dataplane.attach.Detach;
import io.weir.dataplane.host.DataPathLocations;
import io.weir.model.BgpStatus;
import io.weir.model.Change;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Flow;
import io.weir.model.TranslatedSource;
import io.weir.node.bgp.Announcements;
import io.weir.node.host.HeldVips;
import io.weir.node.host.PinLock;
import io.weir.node.host.RuntimeFile;
import io.weir.node.reload.ReloadRecord;
import io.weir.node.reload.ReloadSignal;
import io.weir.node.reload.RunningConfig;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.function.Function;
import java.util.stream.Collectors;

/** Accesses the local Weir node directly, through the BPF objects pinned under {@code pinPath}. */
record LocalPins(Path pinPath) implements PinnedNode {

    @Override
    public List<Change> reload() {
        ReloadRecord.Entry entry = Failures.of(this::sendReloadSignal).orElseThrow(this::noNodeError);
        ReloadCounts.Result result = entry.result().orElseThrow();
        if (!result.isSuccess()) {
            throw new CommandFailure(
                    result == ReloadCounts.Result.REFUSED ? ExitCode.USAGE : ExitCode.FAILED, entry.lines());
        }
        return entry.changes();
    }

    private CommandFailure noNodeError() {
        return CommandFailure.unreachable("no node is running with the pin path " + pinPath
                + ": start it with 'weir run', or specify another --pin-path");
    }

    @Override
    public List<Change> diff(Desired desired) {
        if (PinLock.holderPid(pinPath).isEmpty()) {
            throw noNodeError();
        }
        return Failures.ofConfig(() -> RunningConfig.fromRecord(pinPath).changesTo(desired));
    }

    private Optional<ReloadRecord.Entry> sendReloadSignal() {
        try {
            return ReloadSignal.send(pinPath);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted before the node reported the result of the reload", e);
        }
    }

    @Override
    public List<String> detach(boolean force) {
        return Failures.of(() -> {
            // If the node is running, "move the VIPs" is more urgent advice than "stop the node", so check it first.
            if (!force && PinLock.holderPid(pinPath).isPresent()) {
                requireNoVips();
            }
            try (PinLock _ = PinLock.acquire(pinPath)) {
                if (!force) {
                    requireNoVips();
                }
                new Announcements(pinPath).withdraw();
                List<String> messages = Detach.everythingUnder(pinPath);
                new ReloadRecord(ReloadRecord.of(pinPath)).remove(); // a killed node leaves this file behind
                RuntimeFile.removeAfterDetach(pinPath);
                return messages;
            }
        });
    }

    private void requireNoVips() {
        List<String> vips = HeldVips.read(pinPath);
        if (!vips.isEmpty()) {
            throw new IllegalStateException("this host holds VRRP VIPs (" + String.join(", ", vips)
                    + "), and their connections would end with the data path: run 'weir standby' or stop keepalived first, so that they"
                    + " continue on another node; --force ends them");
        }
        List<Cidr> announced = new Announcements(pinPath).prefixes();
        if (!announced.isEmpty()) {
            String prefixes = announced.stream().map(BgpStatus.Session::text).collect(Collectors.joining(", "));
            throw new IllegalStateException(
                    "this host announces VIPs by BGP (" + prefixes
                            + "), and their packets would be lost with the data path: run 'weir standby' first; --force withdraws them");
        }
    }

    @Override
    public PinnedStatusView status() {
        return read(pinned -> PinnedStatus.of(pinPath, pinned.read(), pinned.counters(), pinned.otherNamespaceHint()));
    }

    @Override
    public void connections(BiPredicate<Flow, Optional<TranslatedSource>> visitor) {
        read(pinned -> {
            pinned.walk(visitor);
            return true;
        });
    }

    private <T> T read(Function<PinnedDataplane, T> reader) {
        return Failures.of(() -> {
            try (PinnedDataplane pinned = PinnedDataplane.open(pinPath)
                    .orElseThrow(() -> CommandFailure.unreachable(DataPathLocations.missingMessage(pinPath)))) {
                return reader.apply(pinned);
            }
        });
    }
}
