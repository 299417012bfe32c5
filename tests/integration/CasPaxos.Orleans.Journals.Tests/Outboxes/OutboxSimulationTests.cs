using CasPaxos.Simulation;

namespace CasPaxos.Orleans.Journals.Tests.Outboxes;

/// <summary>The rules of docs/outbox.md, with the code of the sample bank.</summary>
public sealed class OutboxSimulationTests(ITestOutputHelper output)
{
    private const string Outbox = "Outbox.cs";
    private const string Inbox = "Inbox.cs";
    private const string Guard = "StateGuard.cs";
    private const string Register = "await RegisterAsync();\n        await guard.WriteAsync(";
    private const string Stored = "now, body)));\n        });";
    private const string Fence = "await guard.WriteAsync(() => { });";

    /// <summary>The sentence of each is the violation that must catch it.</summary>
    private static readonly Mutant[] Mutants =
    [
        new("letter-in-second-write", "lost", new Patch(
            Outbox, "change();", "change(); }); await guard.WriteAsync(() => {")),
        new("delivers-before-write", "phantom", new Patch(Outbox, Stored, "now, body))); Deliver(); });")),
        new(
            "reminder-after-write",
            "stranded",
            new Patch(Outbox, Register, "await guard.WriteAsync("),
            new Patch(Outbox, Stored, $"{Stored} await RegisterAsync();")),
        new("trusts-present-reminder", "stranded", new Patch(
            Outbox, "(!_isRegistered)", "(!_isRegistered && await Reminders.GetReminder(GrainId, \"\") is null)")),
        new("retires-without-write", "stranded", new Patch(Outbox, Fence, "")),
        new("handle-after-write", "stranded", new Patch(
            Outbox, Fence, $"{Fence} handle = await Reminders.GetReminder(GrainId, \"\") ?? handle;")),
        new("stays-registered", "stranded", new Patch(Outbox, "_isRegistered = false;", "")),
        new("never-retires", "restless", new Patch(
            Outbox, "Reminders.UnregisterReminder(GrainId, handle)", "Task.CompletedTask")),
        new("sender-survives-failure", "phantom", new Patch(Outbox, "guard.ThrowIfFailed();", "")),
        new("receiver-survives-failure", "lost", new Patch(Inbox, "guard.ThrowIfFailed();", "")),
        new("never-deactivates", "stranded", new Patch(Guard, "grain.DeactivateOnIdle();", "")),
        new("timeout-is-an-answer", "lost", new Patch(
            Outbox,
            "LogNotDelivered(logger, failure, letter.Id, GrainId);",
            "_answers[letter.Id] = Receipt.Applied; storing.Change(default, default);")),
        new("id-in-second-write", "twice", new Patch(
            Inbox, "letters().Add(", "}); await guard.WriteAsync(() => { letters().Add(")),
        new("id-is-a-counter", "lost", new Patch(
            Outbox, "Guid.NewGuid()", "new Guid(letters().Waiting.Count, 0, 0, new byte[8])")),
        new("forgets-refusals", "denied", new Patch(
            Inbox, "letters().Add(", "if (receipt == Receipt.Applied) letters().Add(")),
        new("no-floor", "twice", new Patch(Inbox, "Floor = oldest.Time;", "")),
        new("floor-lets-equal-pass", "twice", new Patch(Inbox, "time <= Floor", "time < Floor")),
        new("floor-can-sink", "twice", new Patch(Inbox, "Seen.MinBy(seen => seen.Time)!", "Seen[0]")),
        new("old-counts-as-repeat", "lost", new Patch(Inbox, "? Receipt.TooOld", "? Receipt.Applied")),
        new("activation-does-not-register", "stranded", new Patch(
            Outbox, "await RegisterAsync();\n            Deliver();", "Deliver();")),
    ];

    public static TheoryData<string> Names => [.. Mutants.Select(static mutant => mutant.Name)];

    [Fact]
    public void Each_stored_change_has_its_effect_once_or_a_dead_letter() => Require(seeds: 300);

    [Fact]
    [Trait("Category", "Slow")]
    public void The_same_holds_in_many_seeds() => Require(seeds: 5000);

    [Theory]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    [MemberData(nameof(Names))]
    public void A_broken_rule_is_caught(string name)
    {
        var mutant = Mutants.Single(one => one.Name == name);
        var run = SeedLoop.EntryOf(MutantCompiler.Build(mutant, typeof(OutboxRun)));

        var seed = Enumerable.Range(1, 20_000).FirstOrDefault(
            seed => ((string?)run(seed)[0])?.StartsWith(mutant.Sentence, StringComparison.Ordinal) == true);

        output.WriteLine($"Seed {seed}");
        Assert.True(seed > 0, $"No seed has found '{mutant.Sentence}'.");
    }

    [Fact]
    public void Each_mutant_fits_the_code() =>
        Assert.All(Mutants, static mutant => Assert.NotEmpty(MutantCompiler.Apply(mutant)));

    private static void Require(int seeds)
    {
        var runs = SeedLoop.Require(OutboxRun.Run, first: 0, seeds);

        Assert.InRange(runs.Sum(static run => run.Applied), seeds, int.MaxValue);
        Assert.Contains(runs, static run => run.Refused > 0);
        Assert.Contains(runs, static run => run.TooOld > 0);
        Assert.Contains(runs, static run => run.Undos > 0);
    }
}
