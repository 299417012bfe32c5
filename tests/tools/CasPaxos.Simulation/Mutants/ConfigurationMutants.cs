namespace CasPaxos.Simulation;

/// <summary>Broken changes of the configuration (rule 18, and rules M1 to M15).</summary>
internal static class ConfigurationMutants
{
    private const string Configurations = "core/Configuration.cs";
    private const string Halves = "core/Half.cs";
    private const string Records = "core/ConfigurationRecord.cs";
    private const string Steps = "core/ChangeStep.cs";
    private const string Rewriting = "core/Rewriter.cs";
    private const string Controlling = "engine/Controller.cs";
    private const string Databases = "engine/Database.cs";

    private const string MeetsOldPrepares = "&& (Halves.Length == 1 || Halves[0].IsReadQuorum(slots))";

    public static readonly Mutant[] All =
    [
        New(
            "change-without-joint",
            "The new slots replace the old ones at once.",
            new Patch(
                Records,
                "new(Configuration.BeginChange(added, removed, prepareQuorum, acceptQuorum), change);",
                "new(Configuration.BeginChange(added, removed, prepareQuorum, acceptQuorum).Finish(default));")),
        New(
            "accept-by-the-old-half",
            "During a change, a value counts as chosen when a quorum of the old slots has accepted it.",
            new Patch(
                Configurations,
                "Suffices(slots, static half => half.AcceptQuorum)",
                "slots.Intersect(Halves[0].Slots).Count >= Halves[0].AcceptQuorum")),
        New(
            "prepare-by-the-new-half",
            "During a change, the promises of a quorum of the new slots are enough.",
            new Patch(
                Configurations,
                "Suffices(slots, static half => half.PrepareQuorum)",
                "slots.Intersect(Halves[^1].Slots).Count >= Halves[^1].PrepareQuorum"),
            new Patch(Configurations, MeetsOldPrepares, "")),
        New(
            "joint-prepare-misses-old-prepare",
            "During a change, a prepare quorum of the old slots is enough, although two of them need not meet.",
            new Patch(Configurations, MeetsOldPrepares, "")) with { From = 5_600 },
        New(
            "erase-in-the-new-half",
            "During a change, a register is erased as soon as all new slots have its tombstone.",
            new Patch(
                "core/Eraser.cs",
                "if (Outstanding.Count == 0)",
                "if (Outstanding.Intersect(Configuration.Halves[^1].Slots).Count == 0)")),
        New(
            "configuration-not-durable",
            "A database that crashes forgets the configuration that it adopted last.",
            new Patch(
                Databases, "private Batch? _batch;", "private Batch? _batch;\n    private Configuration? _before;"),
            new Patch(
                Databases,
                "        var store = _store;\n",
                """
                        var store = _store;
                        _before = store.Configuration != _next.Configuration ? store.Configuration : _before;

                """),
            new Patch(
                Databases,
                "        _life++;\n",
                "        _life++;\n"
                    + "        _store = _store with { Configuration = _before ?? _store.Configuration };\n"),
            new Patch(
                Databases,
                "_store = new StoreState(incarnation);",
                "(_store, _before) = (new StoreState(incarnation), null);"))
            with { From = 360 },
        New(
            "nothing-rewritten",
            "A change ends without rewriting any register except that of the configuration.",
            new Patch(Steps, "IsListed => IsFirst || ", "IsListed => !IsFirst || IsFirst || ")),
        New(
            "rewritten-for-the-old-half",
            "A register counts as rewritten when a quorum of the old slots has it.",
            new Patch(
                Rewriting,
                "Configuration.IsAcceptQuorum(_accepted)",
                "_accepted.Intersect(Configuration.Halves[0].Slots).Count >= Configuration.Halves[0].AcceptQuorum"))
            with { From = 976 },
        New(
            "rewritten-without-a-quorum",
            "A register is rewritten with the newest value of those slots that answered, even if they are no quorum.",
            new Patch(
                Rewriting, "? Configuration.IsPrepareQuorum(Promises.Slots)", "? Promises.Slots.Count > 0")),
        New(
            "listed-by-one-slot",
            "The registers of one slot count as all registers.",
            new Patch(Halves, "Votes - Math.Min(PrepareQuorum, AcceptQuorum) + 1", "1")) with { From = 2_200 },
        New(
            "listed-by-a-prepare-quorum",
            "As many slots as a prepare quorum are enough to list the registers.",
            new Patch(Halves, "Votes - Math.Min(PrepareQuorum, AcceptQuorum) + 1", "PrepareQuorum"),

            // This patch breaks nothing. It selects the valid quorums for which the first one makes a difference.
            new Patch(
                Controlling,
                "ScenarioDrawing.Quorums(_random, after)",
                "(Math.Max(1, after / 2), after + 1 - Math.Max(1, after / 2))")) with { From = 26_136 },
        New(
            "promises-not-listed",
            "Rows that hold only a promise are not listed.",
            new Patch(Databases, "_durable[register] is not null", "_durable[register] is { Accepted.IsZero: false }"))
            with { From = 160 },
        New(
            "listed-before-the-fence",
            "The registers are listed before the change begins, while the slots still serve the old configuration.",
            new Patch(
                Databases,
                "public bool HasDuplicate { get; set; }",
                "public bool HasDuplicate { get; set; }\n    public AcceptorRow?[]? Listed;"),
            new Patch(Databases, "_durable[register] is not null", "(Listed ?? _durable)[register] is not null"),
            new Patch(
                Controlling,
                "var next = DrawChange(configuration);",
                """
                var next = DrawChange(configuration);
                Array.ForEach(world.Databases, store => store.Listed = store.BackUp().Rows);
                """)),
        New(
            "ballot-outlives-its-epoch",
            "A proposer skips the prepare because of promises that it got under an older configuration.",
            new Patch("core/Proposer.cs", "            _prepared = null;\n", ""),
            new Patch("core/PreparedBallot.cs", "_configuration == configuration && ", "")),
        New(
            "attempt-in-two-epochs",
            "An attempt prepares under one configuration, and sends its accept under a newer one (trap T-P14).",
            new Patch(
                "core/Proposer.Attempts.cs", "BeginAccept(prepare.Configuration,", "BeginAccept(_configuration,"))
            with { From = 280 },
        New(
            "loss-accepted-unasked",
            "If damage hides the current value, a change takes the newest intact one without asking an operator.",
            new Patch(Rewriting, "IsSalvaged => AcceptsLoss", "IsSalvaged => true"),
            new Patch(Rewriting, " && AcceptsLoss && MaySalvage", " && Request is AcceptorRequest.Prepare"))
            with { From = 4_100 },
        New(
            "next-change-too-early",
            "A change begins before all registers are rewritten for the one before it.",
            new Patch(Configurations, "CheckStable();\n        var team = ", "var team = "),
            new Patch(Configurations, "(Members, team.All);", "(Members, team.Halves[^1].Slots);"),
            new Patch(Configurations, "[team.Halves[0], after]", "[team.Halves[^1], after]"),
            new Patch(
                Controlling,
                "else if (record.Change is null)\n",
                "else if (record.Change is null || _random.Chance(0.3))\n")),
        New(
            "floors-left-behind",
            "The new configuration does not have the floors of the slots that leave.",
            new Patch(Configurations, "EndChange(half: 1, Floors.Merge(floors))", "EndChange(half: 1, default)"))
            with { From = 160 },
        New(
            "emptied-database-serves",
            "A database that has lost its data serves under its old name.",
            new Patch(
                "engine/StoreSupply.cs",
                "lost.Initialize(world.Random.NextGuid());",
                "lost.Initialize(lost.Incarnation);")),
        New(
            "old-rows-return",
            "A database that was a member before is added again with its old rows.",
            new Patch(Databases, "        Array.Clear(_durable);\n", ""))
            with { From = 328 },
    ];

    private static Mutant New(string name, string sentence, params Patch[] patches) =>
        new(name, sentence, patches) { Reconfigures = true };
}
