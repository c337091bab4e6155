// SPDX-License-Identifier: Apache-2.0
package io.weir.policy;

import io.weir.model.UseBackups;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Decides which backup targets of a group get traffic. Backups are used while fewer than {@code minTargets} primary
 * targets are available.
 *
 * <p>With {@code :failback false}, a target that a backup has replaced stays idle after it recovers. Targets are
 * preferred in this order: primaries, backups, replaced primaries, replaced backups.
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
         * Whether the target is available. A target that is not checked yet, or that only a peer reports as down,
         * counts as healthy. This avoids a needless switch to a backup, which is permanent with {@code :failback
         * false}.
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

    /** Selects the backups that step in when too few primaries are up. If no target is up, health is ignored. */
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
