using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.AdoNet.Tests.Failures;

/// <summary>The file system of the server has no room left.</summary>
public abstract class FullDiskSuite(FailingServers servers) : FailureSuite(servers)
{
    [Fact]
    public async Task A_full_disk_gives_no_positive_answer_and_loses_none() // T-A2
    {
        try
        {
            await (await ServerAsync(0)).MoveToSmallDiskAsync();
        }
        catch (NotSupportedException failure)
        {
            Assert.Skip(failure.Message);
        }

        var cluster = await StartOneAsync(Brisk);
        var acceptor = cluster.Slots[0].Acceptor;
        var answered = new List<int>();

        await WhileAsync(Admin.FillDiskAsync, async () =>
        {
            // Each product reacts in its own way: it refuses the write, waits for room, or ends.
            for (var (key, failures) = (0, 0); failures < 3; key++)
            {
                Assert.True(key < 1000, "The disk has taken 200 MB.");
                if (await TryAcceptAsync(acceptor, key))
                {
                    answered.Add(key);
                }
                else
                {
                    failures++;
                }
            }

            // The small write of the health check may still fit.
            var status = await StatusAsync(cluster);
            Assert.NotNull(status.Problem ?? status.Warning);
        });
        await Admin.Server.KillAsync();
        await Admin.Server.RestartAsync();

        await HasAsync(acceptor, 1, "v1");
        await AcceptAsync(cluster, 2, "v2", 0);
        foreach (var key in answered)
        {
            AssertEqual(new AcceptorReply.Report(B(1), ValueOf(key)), await AskAsync(acceptor, ReadCall($"k{key}")));
        }
    }

    /// <summary>Random bytes cannot be compressed, so the room that the server has reserved is soon used.</summary>
    private static byte[] ValueOf(int key)
    {
        var value = new byte[200_000];
        new Random(key).NextBytes(value);
        return value;
    }

    private static async Task<bool> TryAcceptAsync(IAcceptor acceptor, int key)
    {
        try
        {
            var accept = new AcceptorRequest.Accept(1, B(1), ValueOf(key), Ballot.Zero);
            Assert.IsType<AcceptorReply.Accepted>(await acceptor.AskAsync(new AcceptorCall(new($"k{key}"), accept)));
            return true;
        }
        catch (AcceptorUnavailableException)
        {
            return false;
        }
    }
}

[Trait("Category", "Slow")]
public sealed class FullDiskOnPostgres(PostgresServers servers)
    : FullDiskSuite(servers), IClassFixture<PostgresServers>;

[Trait("Category", "Slow")]
public sealed class FullDiskOnMariaDb(MariaDbServers servers) : FullDiskSuite(servers), IClassFixture<MariaDbServers>;

[Trait("Category", "Slow")]
public sealed class FullDiskOnMySql(MySqlServers84 servers) : FullDiskSuite(servers), IClassFixture<MySqlServers84>;
