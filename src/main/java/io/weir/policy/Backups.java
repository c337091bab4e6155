// SPDX-License-Identifier: Apache-2.0
package io.weir.policy;

import io.weir.model.UseBackups;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Decides which backup targets get traffic. Backups are used while fewer than {@code minTargets} primaries are
 * available.
 */
public record Backups(int minTargets, UseBackups use) {

    /** @param position the target's position in the group; targets resolved from one host name share a position */
    public record Member(Candidate candidate, UnhealthyOrigin origin, boolean isBackup, int position) {
        private int rank() {
            return (isBackup ? BACKUP : PRIMARY) + (candidate.has(Cause.FAILED_OVER) ? REPLACED : 0);
        }

        private Candidate asActive() {
            return candidate.without(Cause.FAILED_OVER);
        }

        private Candidate asStandby() {
            return rank() == BACKUP ? candidate.excluded(Exclusion.BACKUP) : candidate;
        }

        /**
         * Whether the target can take traffic. To avoid a needless failover, a target counts as healthy if it has not
         * been checked yet, or if only a peer reports it as failed.
         */
        private boolean canServe() {
            return (origin == UnhealthyOrigin.NONE ? asActive() : asActive().without(Cause.UNHEALTHY)).isAvailable();
        }
    }

    private static final int PRIMARY = 0;
    private static final int BACKUP = 1;
    private static final int REPLACED = 2;

    public List<Candidate> apply(List<Member> members) {
        if (members.stream().allMatch(member -> member.rank() == PRIMARY)) {
            return members.stream().map(Member::candidate).toList();
        }
        Predicate<Member> isActivated = activated(members);
        return members.stream()
                .map(member -> isActivated.test(member) ? member.asActive() : member.asStandby())
                .toList();
    }

    /** Selects the backups to use when too few primaries are up. */
    private Predicate<Member> activated(List<Member> members) {
        long primaries = members.stream()
                .filter(member -> member.rank() == PRIMARY && member.canServe())
                .count();
        Predicate<Member> isUsable = members.stream().anyMatch(Member::canServe)
                ? member -> member.rank() != PRIMARY && member.canServe()
                : member -> !member.asActive().isHardExcluded();
        Optional<Member> first = members.stream()
                .filter(isUsable)
                .min(Comparator.comparing(Member::rank).thenComparing(Member::position));
        if (primaries >= minTargets || first.isEmpty()) {
            return _ -> false;
        }
        boolean isFirstOnly = first.get().isBackup() && use == UseBackups.FIRST;
        return member -> member.rank() == first.get().rank()
                && (!isFirstOnly || member.position() == first.get().position());
    }
}
