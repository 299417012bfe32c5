using CasPaxos.Client.Tests.Asking;
using CasPaxos.Simulation;

namespace CasPaxos.Client.Tests;

/// <summary>A command learns from the silos what only their serializer can read (rule U3).</summary>
public sealed class ExchangeSimulationTests(ITestOutputHelper output)
{
    private const string Exchange = "TransactionExchange.cs", Responder = "TransactionResponder.cs";
    private const string Pieces = "ValuePieces.cs";

    private static readonly (string Violation, Mutant Mutant)[] All =
    [
        ("unchecked", new(
            "exchange-forgives-silence",
            "A command goes on without the answer of a silo that knows the class.",
            new Patch(Exchange, "found.Where(static one => one.IsAnswered)", "found"))),
        ("unchecked beside", new(
            "exchange-probes-by-reading",
            "A silo that cannot read the first state counts as one that lacks its class.",
            new Patch(Exchange, "IsProbe = true,", ""))),
        ("unchecked after", new(
            "exchange-probes-again",
            "If the silos stop in the middle of a command, only some of its states are checked.",
            new Patch(Exchange, ".Where(one => !_isKnown.ContainsKey(one.Subject))", ""))),
        ("unchecked beside", new(
            "exchange-trusts-old-read",
            "A command that was paused decides by what it had read before.",
            new Patch(Exchange, "while (!isOver", "while (time.GetElapsedTime(began) < TimeSpan.FromSeconds(20)"))),
        ("unchecked beside", new(
            "exchange-trusts-vanished-probe",
            "A probe that the silos have removed counts as unanswered.",
            new Patch(Exchange, "return latest;", "return [.. latest.UnionBy(sent, one => one.Id)];"))),
        ("unchecked", new(
            "exchange-answered-by-any-build",
            "A silo without the class says that no activation can read the state.",
            new Patch(Responder, " && decoder.Knows(one)", ""))),
        ("unchecked without a warning", new(
            "exchange-without-warning",
            "A command does not say which states it has left unchecked.",
            new Patch("TransactionReader.cs", "(_exchange.IsValueCreated ?", "(false ?"))),
        ("unchecked without a warning", new(
            "exchange-hides-unreadable-state",
            "A state that the serializer refuses passes for one without transactions.",
            new Patch(Responder, "HasFailed = decoded.HasFailed,", ""))),
        ("unchecked beside", new(
            "exchange-probe-waits",
            "A silo answers no probe while one of its reads hangs.",
            new Patch(Responder, " && one.IsProbe == takesProbes", ""))),
        ("refused", new(
            "exchange-fails-together",
            "One unreadable register takes the answers from all commands.",
            new Patch(Responder, "finally", "finally { }"))),
        ("", new(
            "exchange-ignores-type-arguments",
            "One grain of a generic type decides whether a silo knows all of them.",
            new Patch("TransactionReader.cs", "{state.Name.Grain.Type}", ""))),
        ("unchecked without a warning", new(
            "exchange-forgives-late-failure",
            "A state is replaced although the serializer has failed on it after the command's warnings.",
            new Patch("PresentTransactions.cs", "!hasFailed && ", ""))),
        ("a wrong answer", new(
            "pieces-without-digest",
            "A damaged piece becomes a part of the state.",
            new Patch(Pieces, "ValuePiece.DigestOf(whole) == pieces[0].Digest", "true"))),
        ("refused", new(
            "pieces-with-gap",
            "A silo that has missed a piece confirms the next one, so that no silo gets all of them.",
            new Patch(Pieces, "piece.Offset > expected", "false"))),
    ];

    public static TheoryData<string> Mutants => [.. All.Select(static one => one.Mutant.Name)];

    [Fact]
    public void A_few_seeds_have_no_violation() => Run(first: 0, count: 15);

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_have_no_violation() => Run(first: 15, count: 300);

    [Fact]
    public void Every_patch_fits_the_code() =>
        Assert.All(All, static one => Assert.NotEmpty(MutantCompiler.Apply(one.Mutant)));

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public void A_mutant_is_caught(string name)
    {
        var (expected, mutant) = All.Single(one => one.Mutant.Name == name);

        var (seed, violation) = SeedLoop.Hunt(MutantCompiler.Build(mutant, typeof(ExchangeRun)), mutant.From, 500);

        Assert.StartsWith(expected, violation, StringComparison.Ordinal);
        Assert.Null(ExchangeRun.Run(seed).Violation);
        output.WriteLine($"Seed {seed}: {violation}");
    }

    private static void Run(int first, int count)
    {
        var results = SeedLoop.Require(ExchangeRun.Run, first, count);

        Assert.InRange(results.Sum(static one => one.Answered), 3 * count, int.MaxValue);
        Assert.InRange(results.Sum(static one => one.InPieces), count / 5, int.MaxValue);
        Assert.InRange(results.Sum(static one => one.Unchecked), count / 10, int.MaxValue);
        Assert.InRange(results.Sum(static one => one.Refused), count / 5, int.MaxValue);
    }
}
