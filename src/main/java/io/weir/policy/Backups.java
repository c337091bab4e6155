// SPDX-License-Identifier: Apache-2.0
package io.weir.policy;

import io.weir.model.UseBackups;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Decides which backup targets of a group get traffic.
 *
 * <p>Targets are ranked: primary targets come first, then backups. If fewer than {@code minTargets} primaries are
 * available, the next rank gets traffic too. A rank with no available target is skipped.
 *
 * <p>With {@code :failback false}, a target that has failed and been replaced drops in rank. The full order is then:
 * primaries, backups, replaced primaries, replaced backups.
 */
public record Backups(int minTargets, UseBackups use) {

    /** @param position the target's position in the group; targets resolved from one host name share a position */
    public record Member(Candidate candidate, UnhealthyOrigin doubt, boolean isBackup, int position) {
        private int rank() {
            return (isBackup ? BACKUP : PRIMARY) + (candidate.has(Cause.FAILED_OVER) ? REPLACED : 0);
        }

        private Candidate admitted() {
            return candidate.without(Cause.FAILED_OVER);
        }

        private Candidate standingBy() {
            return rank() == BACKUP ? candidate.excluded(Exclusion.BACKUP) : candidate;
        }

        /**
         * An unhealthy target still counts as available if only a peer reports the failure, or if its first check is
         * pending. Such weak evidence must not activate a backup, because with {@code :failback false} the traffic
         * would never switch back.
         */
        private boolean canServe() {
            return (doubt == UnhealthyOrigin.NONE ? admitted() : admitted().without(Cause.UNHEALTHY)).isSound();
        }
    }

    private static final int PRIMARY = 0;
    private static final int BACKUP = 1;
    private static final int REPLACED = 2;

    public List<Candidate> applied(List<Member> members) {
        if (members.stream().allMatch(member -> member.rank() == PRIMARY)) {
            return members.stream().map(Member::candidate).toList();
        }
        Predicate<Member> isActivated = activated(members);
        return members.stream()
                .map(member -> isActivated.test(member) ? member.admitted() : member.standingBy())
                .toList();
    }

    /** If no target is available, a failing target can be activated, because it is better than none. */
    private Predicate<Member> activated(List<Member> members) {
        long primaries = members.stream()
                .filter(member -> member.rank() == PRIMARY && member.canServe())
                .count();
        Predicate<Member> isUsable = members.stream().anyMatch(Member::canServe)
                ? member -> member.rank() != PRIMARY && member.canServe()
                : member -> !member.admitted().isFirmlyOut();
        Optional<Member> first = members.stream()
                .filter(isUsable)
                .min(Comparator.comparing(Member::rank).thenComparing(Member::position));
        if (primaries >= minTargets || first.isEmpty()) {
            return _ -> false;
        }
        boolean isAlone = first.get().isBackup() && use == UseBackups.FIRST;
        return member -> member.rank() == first.get().rank()
                && (!isAlone || member.position() == first.get().position());
    }
}
