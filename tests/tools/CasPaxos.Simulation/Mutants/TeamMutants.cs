using CasPaxos.Simulation.Clusters;

namespace CasPaxos.Simulation;

/// <summary>Mutants of teams and of the hand-over (rules P1 to P10).</summary>
internal static class TeamMutants
{
    private const string Acceptors = "core/Acceptor.cs";
    private const string Configurations = "core/Configuration.cs";
    private const string Steps = "core/ChangeStep.cs";
    private const string Map = "core/PartitionMap.cs";
    private const string Changes = "core/MapChanges.cs";
    private const string Cleaning = "core/Cleaning.cs";
    private const string Ended = "Map!.EndHandOver(half == 1, Epoch + 1), floors";

    private static readonly long Shards = ClusterRun.FirstSeedOf("Shards");

    public static readonly Mutant[] All =
    [
        Of(
            "store-serves-any-key",
            "A store answers for a register of another team.",
            new Patch(Acceptors, "if (state.IsForeign)", "if (state.IsForeign && request is AcceptorRequest.Erase)")),
        Of(
            "proposer-keeps-its-team",
            "A proposer learns a new epoch, and goes on with the team that had its register.",
            new Patch(
                "core/Proposer.cs",
                "configuration.For(_key);",
                "configuration.Teams.FirstOrDefault(one => one.Holder.Team == _configuration.Holder.Team) "
                    + "?? configuration.For(_key);")),
        Of(
            "accept-by-the-giver",
            "During a hand-over, a value counts as chosen when a quorum of the giver has accepted it.",
            new Patch(
                Configurations,
                "Suffices(slots, static half => half.AcceptQuorum)",
                "Holder.IsMoving ? slots.Intersect(Halves[0].Slots).Count >= Halves[0].AcceptQuorum "
                    + ": Suffices(slots, static half => half.AcceptQuorum)")),
        Of(
            "prepare-by-the-taker",
            "During a hand-over, the promises of a quorum of the taker are enough.",
            new Patch(
                Configurations,
                "Suffices(slots, static half => half.PrepareQuorum)",
                "Holder.IsMoving ? slots.Intersect(Halves[1].Slots).Count >= Halves[1].PrepareQuorum "
                    + ": Suffices(slots, static half => half.PrepareQuorum)")),
        Of(
            "erase-at-the-giver",
            "During a hand-over, a register is erased as soon as the giver has its tombstone.",
            new Patch(
                "core/Eraser.cs",
                "if (Outstanding.Count == 0)",
                "if (Outstanding.Intersect(Configuration.Holder.IsMoving ? Configuration.Halves[0].Slots "
                    + ": Configuration.All).Count == 0)"))
            with { From = Shards + 44 },
        Of(
            "listed-by-one-giver",
            "A step of a hand-over ends when one of several givers has listed its registers.",
            new Patch(Steps, ".All(half => half.IsScan", ".Any(half => half.IsScan")),
        Of(
            "step-beyond-a-page",
            "A step ends with the longest page, and not with the shortest.",
            new Patch(Steps, "!(registers[^1] > _through)", "!(registers[^1] < _through)")),
        Of(
            "taker-installs-a-lone-row",
            "A taker installs the row of one member of the giver.",
            new Patch(
                "core/ListedRows.cs",
                "others) == CopyStep.Install",
                "others) is var step && (step == CopyStep.Install || (configuration.IsHandingOver "
                    + "&& step != CopyStep.Pass))"))
            with { From = Shards + 18 },
        Of(
            "version-floor-stays-with-giver",
            "A hand-over does not pass the version floor on.",
            new Patch(Configurations, Ended, $"{Ended} with {{ Version = Floors.Version }}")),
        Of(
            "ballot-floor-stays-with-giver",
            "A hand-over does not pass the ballot floor on.",
            new Patch(Configurations, Ended, $"{Ended} with {{ Ballot = Floors.Ballot }}")),
        Of(
            "replace-during-hand-over",
            "A member is replaced while partitions are handed over.",
            new Patch(Configurations, "CheckStable();\n        var team = ", "var team = "),
            new Patch(Map, " + (IsHandingOver ? 1 : 0) > 1", " > 1")),
        Of(
            "regain-without-cleaning",
            "A team takes partitions although it has leftovers.",
            new Patch(Changes, "FirstOrDefault(team => team.HasLeftovers)", "FirstOrDefault(team => false)")),
        Of(
            "take-back-leaves-nothing",
            "A hand-over that is taken back records no leftovers.",
            new Patch(Map, "losers.Contains(team.Number)", "isFinished && losers.Contains(team.Number)")),
        Of(
            "cleaned-by-a-quorum",
            "A team counts as clean when two of its members are.",
            new Patch(Cleaning, ".TrueForAll(IsClean)", ".Count(IsClean) >= 2")),
        Of(
            "cleaned-after-one-page",
            "A store counts as clean when the leftovers of its first page are dropped.",
            new Patch(Cleaning, "isLast ? _listed.With(slot) : _listed", "_listed.With(slot)")),
        Of(
            "cleaned-without-answers",
            "A store counts as clean when the drops are sent.",
            new Patch(Cleaning, " && _undropped[slot].Count == 0", "")),
        Of(
            "late-cleaning-counts",
            "The cleaning of an earlier epoch clears later leftovers.",
            new Patch(Cleaning, "current.Epoch == configuration.Epoch", "current.Epoch >= configuration.Epoch"))
            with { From = Shards + 18 },
        Of(
            "late-drop-removes-a-row",
            "A store obeys a drop of an earlier epoch, whatever its own map says.",
            new Patch(
                Acceptors,
                "return new(new AcceptorReply.Fenced(state.Epoch));",
                "return request is AcceptorRequest.Erase { Accepted.IsZero: true } "
                    + "? Drop(state) : new(new AcceptorReply.Fenced(state.Epoch));"))
            with { From = Shards + 25 },
        Of(
            "drop-forgets-promise",
            "A drop does not raise the ballot floor.",
            new Patch(Acceptors, "Floor = Ballot.Max(state.Floor, state.Promised), Row = null", "Row = null")),
        Of(
            "cut-reads-leftovers",
            "A cut uses the rows of any team.",
            new Patch("core/CutPage.cs", "configuration.Map is null || ", "true || ")),
        Of(
            "cut-holds-one-team",
            "A cut releases the stores as soon as one team stands still.",
            new Patch("core/CutAttempt.cs", "configuration.Views.All(", "configuration.Views.Any("),
            new Patch("core/CutPage.cs", "configuration.Views.All(", "configuration.Views.Any(")),
        Of(
            "listing-of-one-team",
            "A page of a listing is complete when one team has answered.",
            new Patch("client/ScanScope.cs", "_views.All(", "_views.Any(")),
        Of(
            "used-store-joins-a-team",
            "A store that has left the cluster serves in a new team, with its old rows.",
            new Patch(Changes, "member with { Since = configuration.Epoch + 1 }", "member")),
        Of(
            "dissolved-with-partitions",
            "A team is dissolved although it has partitions, and home gets them without their rows.",
            new Patch(
                Changes,
                "map with { Teams = map.Teams.RemoveAll(",
                "map with { Holders = [.. map.Holders.Select(one => teams.Contains(one.Team) ? default : one)], "
                    + "Teams = map.Teams.RemoveAll(")),
        Of(
            "taken-by-a-quorum",
            "A register counts as handed over when two members of the taker hold it.",
            new Patch(Steps, "=> moving.Halves[^1].Slots,", "=> SlotSet.Of(moving.Halves[^1].Slots.ToList()[..2]),")),
    ];

    private static Mutant Of(string name, string sentence, params Patch[] patches) =>
        new(name, sentence, patches) { From = Shards };
}
