using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Postgres.Tests;

/// <summary>
/// The acceptor's rule in SQL is the same as in C#. Both get the same random sequences, with few different ballots,
/// values and keys, so that ties and repetitions are frequent (rule 2).
/// </summary>
[Collection(SharedServer.Name)]
public sealed class RuleEquivalenceTests(SharedServer shared)
{
    private const int Batches = 700;

    private static readonly string[] Keys = ["a", "b", "\U0001F600", "\uFFFD", "a\0"];
    private static readonly Ballot[] Ballots =
    [
        Ballot.Zero, B(1), B(1, P2), B(2), B(2, P2), B(3), B(4, P2), B(7), B(9), B(9, P2), B(12), B(40, P2), B(1000),
        B(1L << 55, P2), new(0, P1),
    ];

    private static readonly string[] Values =
    [
        "", "x", "y", new string('z', 9000), Tombstone, "\u0001\u0006", "\u0001\u0001v",
    ];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public async Task Random_sequences_through_SQL_and_through_the_rule_give_the_same_replies_and_rows(int seed)
    {
        await using var sql = await shared.NewAcceptorAsync();
        var model = new Model(sql.Acceptor.Identity.Incarnation, sql.Configuration);
        var random = new Random(seed);

        for (var step = 0; step < Batches; step++)
        {
            var known = model.Store.Configuration!;
            if (random.Next(30) == 0 && known.FindSlot(sql.Acceptor.Identity.Incarnation) is not null)
            {
                model.Adopt(NextConfiguration(known, random, step));
                Assert.True(known.IsSameAs((await sql.ConfigureAsync(model.Store.Configuration!, default))!));
            }

            // The ballots rise during a sequence. Otherwise everything would be refused in the end.
            var batch = NextBatch(random, model.Store.Configuration!.Epoch, step);
            var expected = batch.Select(call => Text(model.Ask(call))).ToList();
            var actual = (await sql.Acceptor.AskAsync(batch, default)).Select(Text).ToList();

            var context = $"seed {seed}, batch {step}: {string.Join("; ", batch)}";
            Assert.True(expected.SequenceEqual(actual), $"{context}\nrule: {string.Join("; ", expected)}\n"
                + $"SQL: {string.Join("; ", actual)}");
            if (step % 10 == 0 || step == Batches - 1)
            {
                await AssertSameStateAsync(model, sql, context);
            }
        }
    }

    private static AcceptorCall[] NextBatch(Random random, long epoch, int step)
    {
        var lane = random.Next(10) switch { < 7 => Lane.Write, < 9 => Lane.Read, _ => Lane.Erase };
        var stale = random.Next(40) == 0;
        var newer = random.Next(150) == 0;
        // One call and several calls use different functions. Each function must continue from the state that the other
        // left.
        var batch = new AcceptorCall[random.Next(2) == 0 ? 1 : random.Next(2, 5)];
        for (var i = 0; i < batch.Length; i++)
        {
            batch[i] = new AcceptorCall(
                new RegisterKey(Keys[random.Next(Keys.Length)]),
                NextRequest(random, lane, epoch - (stale ? 1 : 0) + (newer ? 2 : 0), step));
        }

        return lane == Lane.Write && random.Next(3) == 0 ? ToUsualAccepts(batch) : batch;
    }

    /// <summary>Makes a batch of the one-round-trip path, which has a function of its own.</summary>
    private static AcceptorCall[] ToUsualAccepts(AcceptorCall[] batch) =>
    [
        .. batch.DistinctBy(call => call.Key).Select(call =>
        {
            var accept = call.Request as AcceptorRequest.Accept
                ?? new(call.Request.Epoch, ((AcceptorRequest.Prepare)call.Request).Ballot, Bytes("x"), Ballot.Zero);
            return call with { Request = accept with { Next = B(accept.Ballot.Counter + 1, accept.Ballot.Proposer) } };
        }),
    ];

    private static AcceptorRequest NextRequest(Random random, Lane lane, long epoch, int step)
    {
        var ballot = NextBallot(random, step);
        return lane switch
        {
            Lane.Read => new AcceptorRequest.Read(epoch),
            Lane.Erase => new AcceptorRequest.Erase(
                epoch, random.Next(4) == 0 ? Ballot.Zero : ballot, NextVersion(random, step)),
            _ when random.Next(3) == 0 => new AcceptorRequest.Prepare(epoch, ballot),
            _ => new AcceptorRequest.Accept(
                epoch,
                ballot,
                Bytes(Values[random.Next(Values.Length)]),
                random.Next(2) == 0 ? Ballot.Zero : NextBallot(random, step)),
        };
    }

    private static Ballot NextBallot(Random random, int step) => random.Next(200) == 0
        ? Ballots[random.Next(Ballots.Length)]
        : random.Next(10) == 0
            ? Ballot.Zero
            : new Ballot((step / 15) + random.Next(4), random.Next(2) == 0 ? P1 : P2);

    /// <summary>
    /// Usually rises, like the ballots, so that floors rise too. Sometimes it is very low, and at the end very high.
    /// </summary>
    private static long NextVersion(Random random, int step) => random.Next(10) switch
    {
        0 => 0,
        1 when step > Batches - 20 => 1L << 55,
        _ => random.Next(step + 2),
    };

    private static async Task AssertSameStateAsync(Model model, TestAcceptor sql, string context)
    {
        var (ballot, version) = model.Store.Floors;
        Assert.True((model.Store.Configuration!.Epoch, ballot, version) == await sql.MarksAsync(), context);
        foreach (var key in Keys)
        {
            var row = await sql.RowAsync(key);
            Assert.True(Text(model.Row(key)) == Text(row), $"{context}\nkey {key}");
        }
    }

    /// <summary>Makes the next configuration, with new floors. Near the end, the store leaves the cluster.</summary>
    private static Configuration NextConfiguration(Configuration before, Random random, int step) =>
        (before.Slots == 1
            ? before.BeginChange(added: new Member(Guid.NewGuid()))
            : before.BeginChange(removed: step > Batches - 50 ? 0 : 1))
        .Finish(new Floors(NextBallot(random, step), NextVersion(random, step)));

    /// <summary>The reference: one database whose state the C# rules decide.</summary>
    private sealed class Model(Guid incarnation, Configuration configuration)
    {
        private readonly Dictionary<RegisterKey, AcceptorRow> _rows = [];

        public StoreState Store { get; private set; } = new(incarnation, configuration);

        public AcceptorRow? Row(string key) => _rows.GetValueOrDefault(new RegisterKey(key));

        public void Adopt(Configuration configuration) => Store = Store.Adopt(configuration);

        public AcceptorReply Ask(AcceptorCall call)
        {
            var (reply, persist) = Acceptor.Decide(Store.Of(_rows.GetValueOrDefault(call.Key)), call.Request);
            if (persist is { } state)
            {
                Store = Store with { Floors = new Floors(state.Floor, state.VersionFloor) };
                if (state.Row is { } row)
                {
                    _rows[call.Key] = row;
                }
                else
                {
                    _rows.Remove(call.Key);
                }
            }

            return reply;
        }
    }
}
