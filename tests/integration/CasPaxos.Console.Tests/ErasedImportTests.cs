using CasPaxos.Orleans;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Console.Tests;

/// <summary>A backup brings an erased grain back only if the operator names that grain.</summary>
public sealed class ErasedImportTests : IDisposable
{
    private readonly TestScope _scope = new();

    [Fact]
    public async Task An_import_and_the_undo_of_a_type_report_an_erased_grain_and_restore_the_others()
    {
        var silo = await _scope.StartSiloAsync(static silo => silo.Services
            .Configure<CasPaxosOptions>(static options => options.Timeout = TimeSpan.FromSeconds(30))
            .ConfigureAll<CasPaxosGrainStorageOptions>(static options => options.Timeout = TimeSpan.FromSeconds(30)));
        var admin = silo.Get<CasPaxosAdmin>();
        var (erased, hashed, other) = (Tag("ada"), Tag(new string('k', 1100)), Tag("bob"));
        await erased.SetAsync("secret");
        await hashed.SetAsync(System.Security.Cryptography.RandomNumberGenerator.GetHexString(3_000_000));
        await other.SetAsync("right");
        var backup = new BackupSource((await admin.BackupAsync(_scope.PathOf("backup"))).Path);
        await Task.WhenAll(admin.ForgetAsync(erased.GetGrainId()), admin.ForgetAsync(hashed.GetGrainId()));
        await other.SetAsync("wrong");

        var imported = await admin.ImportAsync(backup, new() { Prefix = "grains/", Overwrite = true });
        var undone = await admin.UndoAsync(
            backup, new() { GrainType = erased.GetGrainId().Type, SaveTo = _scope.PathOf() });

        Assert.Equal((0, 1, 2), (imported.Created, imported.Overwritten, imported.Failed));
        Assert.Contains("tag/ada", imported.Problems[0]);
        Assert.Contains(undone.Problems, static one => one.Contains("tag/ada") && one.Contains("was erased"));
        Assert.Equal(
            ["grains/default/tag/bob/state"],
            await silo.Get<IRegisterClient>().ListAllAsync(new ListQuery("grains/"))
                .Select(static one => one.Key.Text).ToListAsync());

        ITaggedGrain Tag(string key) => silo.Client.GetGrain<ITaggedGrain>(GrainId.Create("tag", key));
    }

    public void Dispose() => _scope.Dispose();
}
