// SPDX-License-Identifier: Apache-2.0
package io.weir.node.cloud;

import io.weir.model.Desired;
import io.weir.model.IpAddress;
import io.weir.model.Settings;
import io.weir.node.cloud.HookSchedule.Call;
import io.weir.node.host.RoutedAddresses;
import io.weir.node.host.VipFile;
import io.weir.probe.ProcessReaper;
import io.weir.probe.Program;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs the {@code :address-hook} command, always on the same thread. {@link HookSchedule} decides when to run it. */
public final class AddressHook {

    private static final Logger LOG = LoggerFactory.getLogger(AddressHook.class);

    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(200);

    private final Supplier<Optional<Desired>> configuration;
    private final MasterAddresses owned;
    private final RoutedAddresses routed;
    private final Consumer<Set<IpAddress>> onMoved;
    private final AddressMove move;
    private Optional<Job> currentJob = Optional.empty();
    private HookSchedule schedule = new HookSchedule(nowMs());
    private volatile Optional<String> failure = Optional.empty();

    /** The hook command from {@code :commands}, and the IP addresses that the command must move to this host. */
    private record Job(String name, List<String> command, List<IpAddress> addresses) {

        List<String> addressTexts() {
            return addresses.stream().map(IpAddress::toString).toList();
        }
    }

    /**
     * @param configuration supplies the current configuration, or an empty Optional to disable the hook
     * @param onMoved called after addresses have moved to this host
     * @param onMoveEstimate receives the time until addresses have finished moving to or from this host
     */
    public AddressHook(
            Supplier<Optional<Desired>> configuration,
            MasterAddresses owned,
            Path pinPath,
            Consumer<Set<IpAddress>> onMoved,
            Consumer<Duration> onMoveEstimate) {
        this.onMoved = onMoved;
        this.move = new AddressMove(onMoveEstimate, nowMs());
        this.configuration = configuration;
        this.owned = owned;
        this.routed = new RoutedAddresses(pinPath);
    }

    public Optional<String> failure() {
        return failure;
    }

    public void callIfDue() throws InterruptedException {
        Optional<Desired> desired = configuration.get();
        Optional<Job> desiredJob = jobOf(desired);
        if (desired.isPresent() && desired.get().settings().addressHook().isEmpty()) {
            move.cancel(nowMs());
        } else if (!desiredJob.equals(currentJob)) {
            move.begin(hasLostAddresses(desired, desiredJob), nowMs());
        }
        if (!desiredJob.equals(currentJob)) {
            currentJob = desiredJob;
            schedule = new HookSchedule(nowMs());
            failure = Optional.empty();
            routed.write(List.of());
        }
        Optional<Call> call = schedule.dueCall(nowMs());
        if (desiredJob.isEmpty() || call.isEmpty()) {
            Thread.sleep(POLL_INTERVAL);
            return;
        }
        Job job = desiredJob.get();
        String addresses = String.join(" ", job.addressTexts());
        if (call.get() == Call.TAKE) {
            LOG.info("address hook {}: take {}", job.name(), addresses);
        }
        boolean verifiesTake = schedule.verifiesTake();
        boolean isSuccess = run(job, call.get());
        if (isSuccess && verifiesTake) {
            onMoved.accept(Set.copyOf(job.addresses()));
        }
        if (call.get() == Call.STATUS) {
            move.recordStatus(isSuccess, nowMs());
        }
        routed.write(isSuccess && call.get() == Call.STATUS ? job.addressTexts() : List.of());
        // The message omits the command's arguments, because they may be secret.
        failure = schedule.failure()
                .map(error -> "the address hook " + job.name() + " cannot confirm that the network routes "
                        + addresses + " to this host: " + error
                        + "; check the hook's credentials and permissions, and that the provider's API is reachable");
    }

    /** Whether an address moves from this node to a peer. An address that a reload has removed moves nowhere. */
    private boolean hasLostAddresses(Optional<Desired> desired, Optional<Job> desiredJob) {
        Set<IpAddress> lost = new HashSet<>(addressesOf(currentJob));
        addressesOf(desiredJob).forEach(lost::remove);
        return desired.map(config -> VipFile.floatingIps(config, Set.of()).anyMatch(lost::contains))
                .orElse(!lost.isEmpty());
    }

    private static List<IpAddress> addressesOf(Optional<Job> job) {
        return job.map(Job::addresses).orElse(List.of());
    }

    private Optional<Job> jobOf(Optional<Desired> desired) {
        return desired.flatMap(this::job).filter(job -> !job.addresses.isEmpty());
    }

    private Optional<Job> job(Desired desired) {
        Settings settings = desired.settings();
        return settings.addressHook()
                .map(name -> new Job(name, settings.commands().getOrDefault(name, List.of()), owned.of(desired)));
    }

    /** Runs the hook and returns true on success. Kills it if this node stops being master. */
    private boolean run(Job job, Call call) throws InterruptedException {
        List<String> argv = new ArrayList<>(job.command());
        argv.add(call.argument());
        argv.addAll(job.addressTexts());
        try (ProcessReaper reaper = new ProcessReaper()) {
            // Kill the hook if this node stops being master, or it would compete with the new master for the addresses.
            Program.Outcome outcome = Program.run(argv, Map.of(), TIMEOUT, reaper, () -> !isStillNeeded(job));
            if (outcome.exitCode().isPresent()) {
                schedule.recordExit(Optional.of(outcome.text()).filter(_ -> !outcome.isSuccess()), nowMs());
            } else if (isStillNeeded(job)) {
                schedule.recordNoResult(outcome.text(), nowMs());
            }
            return outcome.isSuccess();
        } catch (IOException e) {
            schedule.recordNoResult(String.valueOf(e.getMessage()), nowMs());
            return false;
        }
    }

    private boolean isStillNeeded(Job job) {
        return jobOf(configuration.get())
                .filter(latest -> latest.command.equals(job.command) && latest.addresses.containsAll(job.addresses))
                .isPresent();
    }

    private static long nowMs() {
        return System.nanoTime() / 1_000_000;
    }
}
