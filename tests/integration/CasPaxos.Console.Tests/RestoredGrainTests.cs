using System.Security.Cryptography;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Console.Tests;

/// <summary>The next call of a grain finds what a restore or an undo has written.</summary>
public sealed class RestoredGrainTests : IDisposable
{
    private static readonly string LongKey = new('k', 1100);

    private readonly TestScope _scope = new();

    [Fact]
    public async Task A_restore_deactivates_the_grains_that_were_called_before_their_states_arrived()
    {
        GrainId[] grains = [GrainId.Create("tag", "ada"), GrainId.Create("eu/vip", LongKey)];
        await using (var old = await StartAsync())
        {
            await Task.WhenAll(grains.Select(id => old.Client.GetGrain<ITaggedGrain>(id).SetAsync("kept")));
            await old.Get<CasPaxosAdmin>().BackupAsync(_scope.PathOf("backup"));
        }

        var silo = await StartAsync();
        Assert.Equal(["", ""], await ReadAsync());

        var result = await silo.Get<CasPaxosAdmin>().RestoreAsync(new(_scope.PathOf("backup")));

        Assert.Equal(["kept", "kept"], await ReadAsync());
        Assert.Empty(result.Problems);

        Task<string[]> ReadAsync() =>
            Task.WhenAll(grains.Select(id => silo.Client.GetGrain<ITaggedGrain>(id).GetAsync()));
    }

    [Fact]
    public async Task An_undo_finds_a_deleted_large_state_with_a_hashed_key()
    {
        var silo = await StartAsync();
        var (admin, registers) = (silo.Get<CasPaxosAdmin>(), silo.Get<IRegisterClient>());
        var (grain, other) = (Tag(LongKey), Tag($"{LongKey}2"));
        var text = RandomNumberGenerator.GetHexString(3_000_000);
        await Task.WhenAll(grain.SetAsync(text), other.SetAsync(text));
        var backup = new BackupSource((await admin.BackupAsync(_scope.PathOf("backup"))).Path);
        await Task.WhenAll(admin.ForgetAsync(grain.GetGrainId()), admin.ForgetAsync(other.GetGrainId()));

        await admin.UndoAsync(backup, new() { Grain = grain.GetGrainId(), SaveTo = _scope.PathOf() });

        Assert.Equal(text, await grain.GetAsync());
        Assert.Single(await registers.ListAllAsync(new ListQuery("grains/")).ToListAsync());

        ITaggedGrain Tag(string key) => silo.Client.GetGrain<ITaggedGrain>(GrainId.Create("tag", key));
    }

    public void Dispose() => _scope.Dispose();

    private Task<TestSilo> StartAsync() => _scope.StartSiloAsync(static silo => silo.Services
        .Configure<CasPaxosOptions>(static options => options.Timeout = TimeSpan.FromSeconds(30))
        .ConfigureAll<CasPaxosGrainStorageOptions>(static options => options.Timeout = TimeSpan.FromSeconds(30)));
}
