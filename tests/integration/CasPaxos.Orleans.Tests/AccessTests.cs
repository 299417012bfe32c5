using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using CasPaxos.Changes;
using CasPaxos.Orleans.Acceptors;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Filters;
using CasPaxos.Orleans.Wire;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;
using CasPaxos.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Tests;

/// <summary>A cluster with access rules. The log is kept for the tests.</summary>
public sealed class GuardedCluster : ServiceCluster, ILoggerProvider
{
    public GuardedCluster()
    {
        Rules.Replace(AllRules);
        var configuration = new ConfigurationBuilder().Add(Rules).Build();
        ConfigureSilo = silo => silo.AddCasPaxos(configuration).Services
            .AddSingleton<ILoggerProvider>(this)
            .AddSingleton<IClientConnections>(Connections)
            .AddSingleton<IIncomingGrainCallFilter>(new TokenSeeker(this));
    }

    public static Dictionary<string, string?> AllRules { get; } = new()
    {
        ["Access:0:Name"] = "reader",
        ["Access:0:Token"] = TokenOf("reader"),
        ["Access:0:Prefix"] = "shop/",
        ["Access:0:Rights"] = "Read",
        ["Access:1:Name"] = "writer",
        ["Access:1:Token"] = TokenOf("writer"),
        ["Access:1:Prefix"] = "shop/",
        ["Access:1:Rights"] = "Write",
        ["Access:2:Name"] = "operator",
        ["Access:2:Token"] = TokenOf("operator"),
        ["Access:2:Rights"] = "Admin",
        ["Access:3:Name"] = "certified",
        ["Access:3:Certificate"] = "client",
        ["Access:3:Rights"] = "Read",
    };

    /// <summary>The rules of all silos. They can be changed while the silos run.</summary>
    public ChangingSettings Rules { get; } = new();

    public ConcurrentQueue<(string Category, int Id, string Text)> Log { get; } = [];

    /// <summary>True if a call to an acceptor carried the token of a client.</summary>
    public bool AcceptorsSawToken { get; private set; }

    internal FakeConnections Connections { get; } = new();

    public static string TokenOf(string name) => $"{name}-0123456789abcdef0123456789abcdef";

    public GrainRegisterClient ClientOf(string? token) =>
        new(Cluster.Client, new GrainRegisterClientOptions { Token = token, Timeout = TimeSpan.FromMinutes(1) });

    public ILogger CreateLogger(string categoryName) => new Logger(this, categoryName);

    public void Dispose()
    {
    }

    /// <summary>A configuration that can change, like a file.</summary>
    public sealed class ChangingSettings : ConfigurationProvider, IConfigurationSource
    {
        public IConfigurationProvider Build(IConfigurationBuilder builder) => this;

        public void Replace(IEnumerable<KeyValuePair<string, string?>> settings)
        {
            Data = new Dictionary<string, string?>(settings, StringComparer.OrdinalIgnoreCase);
            OnReload();
        }
    }

    internal sealed class FakeConnections : IClientConnections
    {
        public ClientConnection? Connection { get; set; }

        public ClientConnection? Find(GrainId client) => Connection;
    }

    private sealed class TokenSeeker(GuardedCluster cluster) : IIncomingGrainCallFilter, IOwnCallFilter
    {
        public Task Invoke(IIncomingGrainCallContext context)
        {
            cluster.AcceptorsSawToken |= context.Grain is AcceptorGrain && CallerToken.Take() is not null;
            return context.Invoke();
        }
    }

    private sealed class Logger(GuardedCluster cluster, string category) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter) =>
            cluster.Log.Enqueue((category, eventId.Id, $"{formatter(state, exception)} {exception}"));
    }
}

/// <summary>The rights of Orleans clients by the rules in <c>CasPaxos:Access</c>.</summary>
public sealed class AccessTests(GuardedCluster service) : IClassFixture<GuardedCluster>
{
    private static readonly byte[] Value = [1, 2, 3];

    [Theory]
    [InlineData("reader", "shop/a", true, false)]
    [InlineData("reader", "other/a", false, false)]
    [InlineData("writer", "shop/a", true, true)]
    [InlineData("writer", "other/a", false, false)]
    [InlineData("operator", "shop/a", false, false)]
    [InlineData("stranger", "shop/a", false, false)]
    [InlineData(null, "shop/a", false, false)]
    public async Task A_client_reads_and_changes_what_its_token_is_good_for(
        string? name, string key, bool reads, bool writes)
    {
        Skip.For(PostgresBinaries.SkipReason);
        var client = service.ClientOf(name is null ? null : GuardedCluster.TokenOf(name));
        var register = new RegisterKey(key);
        var prefix = key[..(key.IndexOf('/', StringComparison.Ordinal) + 1)];

        await ExpectAsync(reads, () => client.GetAsync(register));
        await ExpectAsync(reads, () => client.GetSealedAsync(register));
        await ExpectAsync(reads, () => client.ReadPossiblyStaleAsync(register));
        await ExpectAsync(reads, () => client.ListAsync(new ListQuery(prefix)));
        await ExpectAsync(false, () => client.ListAsync(new ListQuery("")));
        await ExpectAsync(writes, () => client.PutAsync(register, Value));
        await ExpectAsync(writes, () => client.DeleteAsync(register));

        var (parts, id) = (PartStore.Of(client), Guid.NewGuid());
        await ExpectAsync(writes, () => client.PutAsync(register, new Root(RootKind.Log, [], [id], default).Encode()));
        await ExpectAsync(writes, () => parts.UploadAsync(register, id, 0, Value, default));
        await ExpectAsync(reads, () => parts.ReadAsync(register, new(id, 0), default));
        await ExpectAsync(reads, () => parts.ListAsync(register, PartRange.All(id), 10, withValues: true, default));

        Assert.False(service.AcceptorsSawToken);
    }

    [Fact]
    public async Task Parts_are_reached_only_through_their_root()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var client = service.ClientOf(GuardedCluster.TokenOf("writer"));
        var (parts, root, part) = (PartStore.Of(client), new RegisterKey("shop/b"), new PartId(Guid.NewGuid(), 0));
        await Assert.ThrowsAsync<RegisterGrainUnavailableException>(
            () => parts.CreateAsync(root, part, Value, default));
        await client.PutAsync(root, new Root(RootKind.Log, [PartRange.All(part.Id)], [], default).Encode());
        await parts.CreateAsync(root, part, Value, default);

        Assert.IsType<Outcome.Unavailable>(
            await parts.Registers.ExecuteAsync(PartKeys.Of(root, part), new Change.Delete(Expected: null)));
        await ExpectAsync(false, () => parts.Registers.PutAsync(PartKeys.Of(root, part), Value));
        await ExpectAsync(false, () => client.GetAsync(PartKeys.Of(root, part)));
        await ExpectAsync(false, () => client.PutAsync(PartKeys.Of(root, part), Value));
        await ExpectAsync(false, () => client.ListAsync(new ListQuery(PartKeys.StemOf(root))));
        await ExpectAsync(false, () => parts.Registers.ListAsync(new ListQuery(PartKeys.Prefix)));
        await ExpectAsync(false, () => parts.Registers.GetAsync(SystemKeys.Verification));
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => parts.RestAsync("no admin", default));

        Assert.Null(await parts.FindRefusalAsync(default));
        Assert.Equal(Value, (await parts.ReadAsync(root, part, default))?.ToArray());
        await client.DeleteAsync(root);
        Assert.Equal(1, await parts.CollectAsync(root, default));
        Assert.Contains(service.Log, line => line.Category == "CasPaxos.Audit" && line.Text.Contains($"{part.Id:N}"));
    }

    [Fact]
    public async Task Each_request_of_a_batch_is_checked_by_itself()
    {
        Skip.For(PostgresBinaries.SkipReason);
        CallerToken.Show(GuardedCluster.TokenOf("reader"));
        var (silo, batch) = (service.Cluster.Client.GetGrain<IRegisterServiceGrain>(1), Guid.NewGuid());
        var (forbidden, invalid) = (typeof(UnauthorizedAccessException), typeof(ArgumentException));
        (RequestMessage Request, Type? Failure)[] cases =
        [
            (new(RequestVerb.Locate, "shop/a"), null),
            (new(RequestVerb.Locate, "other/a"), forbidden),
            (new(RequestVerb.Execute, "shop/a", Put()), forbidden),
            (new(RequestVerb.Execute, "shop/a"), invalid),
            (new(default, "shop/a"), invalid),
            (new(RequestVerb.Locate, ""), invalid),
            (new(RequestVerb.ReadPossiblyStale, "shop/b"), null),
        ];

        var answers = (await silo.ExecuteAsync(batch, [.. cases.Select(one => one.Request)])).Answers.ToList();
        while (answers.Count < cases.Length)
        {
            answers.AddRange((await silo.CollectAsync(batch)).Answers);
        }

        Assert.All(answers, answer => Assert.Equal(cases[answer.Index].Failure, answer.Failure?.GetType()));
        await Assert.ThrowsAsync<InvalidOperationException>(() => silo.CollectAsync(Guid.NewGuid()));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(
            () => silo.ExecuteAsync(Guid.NewGuid(), new RequestMessage[RequestMessage.BatchMax + 1]));
        var large = new RequestMessage(RequestVerb.Execute, "a", new() { Name = new('x', RequestMessage.BatchBytes) });
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => silo.ExecuteAsync(Guid.NewGuid(), [large, large]));
    }

    [Fact]
    public async Task Only_an_operator_is_told_where_silos_are_and_a_stranger_is_told_nothing()
    {
        Skip.For(PostgresBinaries.SkipReason);

        var all = await service.ClientOf(GuardedCluster.TokenOf("operator")).StatusAsync();
        var some = await service.ClientOf(GuardedCluster.TokenOf("reader")).StatusAsync();

        Assert.All(all.Silos, silo => Assert.NotNull(silo.Address));
        Assert.All(all.Slots, slot => Assert.NotNull(slot.Acceptors[0].Silo));
        Assert.All(some.Silos, silo => Assert.Null(silo.Address ?? silo.Name));
        Assert.All(some.Slots, slot => Assert.Null(slot.Acceptors[0].Silo));
        Assert.True(some.HasQuorum);
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => service.ClientOf(null).StatusAsync());
    }

    [Fact]
    public async Task A_client_without_a_token_is_known_by_the_certificate_of_its_connection()
    {
        Skip.For(PostgresBinaries.SkipReason);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=client", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        var register = new RegisterKey("any/certified");
        service.Connections.Connection = new ClientConnection(IPAddress.Parse("10.9.8.7"), certificate);
        try
        {
            var client = service.ClientOf(null);

            Assert.IsType<Outcome.Applied>(await client.GetAsync(register));
            await Assert.ThrowsAsync<UnauthorizedAccessException>(() => client.PutAsync(register, Value));
            Assert.Contains(service.Log, entry => entry is { Category: "CasPaxos.Audit", Id: 7002 }
                && entry.Text.Contains("certified", StringComparison.Ordinal)
                && entry.Text.Contains("10.9.8.7", StringComparison.Ordinal));
        }
        finally
        {
            service.Connections.Connection = null;
        }
    }

    [Fact]
    public async Task The_audit_log_says_who_changed_what_and_who_was_refused_without_values_and_tokens()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var writer = service.ClientOf(GuardedCluster.TokenOf("writer"));
        var id = new OperationId(Guid.NewGuid());

        await writer.ExecuteAsync(
            new RegisterKey("shop/audit\ntwo"), new Operation(id, new Change.Put("a secret value"u8.ToArray())), null);
        await writer.CreateAsync(new RegisterKey("shop/audit\ntwo"), Value);
        await Assert.ThrowsAsync<UnauthorizedAccessException>(
            () => writer.PutAsync(new RegisterKey("elsewhere"), Value));
        await Assert.ThrowsAsync<UnauthorizedAccessException>(
            () => service.ClientOf("a-token-that-nobody-has-ever-given-out").GetAsync(new RegisterKey("shop/audit")));

        var audit = service.Log.Where(entry => entry.Category == "CasPaxos.Audit").ToList();
        Assert.Contains(audit, entry => entry.Id == 7001
            && entry.Text.StartsWith(@"writer requested Put of 'shop/audit\ntwo': Applied.", StringComparison.Ordinal)
            && entry.Text.Contains(id.ToString(), StringComparison.Ordinal));
        Assert.Contains(audit, entry => entry.Id == 7001
            && entry.Text.Contains("Create", StringComparison.Ordinal)
            && entry.Text.Contains("Refused (Exists)", StringComparison.Ordinal));
        Assert.Contains(audit, entry => entry.Id == 7002
            && entry.Text.Contains("writer was refused", StringComparison.Ordinal)
            && entry.Text.Contains("'elsewhere'", StringComparison.Ordinal));
        Assert.Contains(audit, entry => entry.Id == 7003);
        Assert.DoesNotContain(service.Log, entry => entry.Text.Contains("secret value", StringComparison.Ordinal)
            || entry.Text.Contains("0123456789abcdef", StringComparison.Ordinal)
            || entry.Text.Contains("nobody-has-ever", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Rules_that_are_wrong_leave_those_that_were()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var access = service.OneSilo.GetRequiredService<AccessControl>();
        try
        {
            Record.Exception(() => service.Rules.Replace([new("Access:0:Rights", "Reed")])); // Others read it too.
            Assert.Contains(service.Log, entry => entry.Id == 7011
                && entry.Text.Contains("Reed", StringComparison.Ordinal));

            service.Rules.Replace([new("Access:0:Name", "without a token")]);
            Assert.Equal("reader", access.Identify(GuardedCluster.TokenOf("reader"), null, "here").Name);
            await Assert.ThrowsAsync<UnauthorizedAccessException>(
                () => service.ClientOf(null).GetAsync(new RegisterKey("shop/a")));
        }
        finally
        {
            service.Rules.Replace(GuardedCluster.AllRules);
        }
    }

    [Fact]
    public async Task Removing_the_last_rule_admits_nobody()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var (reader, key) = (service.ClientOf(GuardedCluster.TokenOf("reader")), new RegisterKey("shop/a"));
        try
        {
            service.Rules.Replace([]);

            await Assert.ThrowsAsync<UnauthorizedAccessException>(() => reader.GetAsync(key));
            await Assert.ThrowsAsync<UnauthorizedAccessException>(() => service.ClientOf(null).GetAsync(key));
        }
        finally
        {
            service.Rules.Replace(GuardedCluster.AllRules);
        }

        Assert.IsType<Outcome.Applied>(await reader.GetAsync(key));
    }

    private static OperationMessage Put() => OperationMessage.From(
        new Operation(new OperationId(Guid.NewGuid()), new Change.Put(Value)),
        TimeSpan.FromMinutes(1));

    private static async Task ExpectAsync<T>(bool may, Func<Task<T>> call)
    {
        if (may)
        {
            var answer = await call();
            Assert.True(answer is not Outcome or Outcome.Applied or Outcome.Refused, $"{answer}");
        }
        else
        {
            await Assert.ThrowsAsync<UnauthorizedAccessException>(call);
        }
    }
}
