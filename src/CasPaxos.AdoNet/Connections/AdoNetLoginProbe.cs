using System.Security.Authentication;
using CasPaxos.Registers.Databases;

namespace CasPaxos.AdoNet;

/// <inheritdoc cref="LoginProbe"/>
/// <remarks>SQL Server has only the test of the login, and no lock.</remarks>
internal sealed class AdoNetLoginProbe(
    AdoNetDatabase database, Guid incarnation, AdoNetLimits limits, SessionPool pool, SemaphoreSlim room)
    : LoginProbe(database.IsBorrowed, TimeProvider.System)
{
    /// <summary>The names of locks are those of the whole server.</summary>
    private string LockName => $"'caspaxos_login {incarnation:n}'";

    protected override async Task<Exception?> RenewLoginAsync()
    {
        var before = database.Login?.Current;
        var failure = await database.RenewLoginAsync(TestAsync);
        if (database.Login?.Current != before)
        {
            pool.Renew();
        }

        return failure;
    }

    protected override Task<bool> ConnectAsync() => TestAsync(database.WithoutBorrowing());

    protected override string? ExplainRefusal(Exception failure) =>
        database.Dialect.IsRefusal(AdoNetDriver.NumberOf(failure))
        || failure.GetBaseException() is AuthenticationException
            ? $"{AdoNetFailures.Causes(failure)}."
            : null;

    protected override Task TakeLockAsync() => database.Dialect is MySqlDialect
        ? pool.UseAsync(room, session => session.Sql.QueryAsync($"SELECT GET_LOCK({LockName}, 0)"), default)
        : Task.CompletedTask;

    protected override void RenewConnections() => pool.Renew();

    private async Task<bool> TestAsync(AdoNetDatabase tested)
    {
        await using var session = await ReplicaSession.OpenAsync(tested, limits.ConnectTimeout, CancellationToken.None);
        if (database.Dialect is not MySqlDialect || session.Server.Problem is not null)
        {
            return false;
        }

        await session.Sql.ExecuteAsync(MySqlRights.UseOwn); // An open session keeps its rights after a revocation.
        return (await session.Sql.QueryAsync($"SELECT IS_FREE_LOCK({LockName})"))[0][0][0] == "0";
    }
}
