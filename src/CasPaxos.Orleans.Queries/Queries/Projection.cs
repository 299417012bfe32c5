using CasPaxos.Following;
using CasPaxos.Registers.Following;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Queries;

/// <summary>Tables in the user's PostgreSQL, which all silos share.</summary>
internal sealed partial class Projection<TContext>(QueryDefinition definition, IServiceProvider services)
    : QueryJob(definition, services)
    where TContext : DbContext
{
    private const string Npgsql = "Npgsql.EntityFrameworkCore.PostgreSQL";

    private bool _hasWarned;

    protected override TimeSpan Patience => TargetLease.UsualPatience;

    protected override DbContext CreateModel()
    {
        var context = Services.GetService<IDbContextFactory<TContext>>()?.CreateDbContext();
        if (context?.Database.ProviderName == Npgsql)
        {
            return context;
        }

        context?.Dispose();
        throw Definition.Refuse(
            $"It needs PostgreSQL. Call AddDbContextFactory<{typeof(TContext).Name}>(db => db.UseNpgsql(…)).");
    }

    protected override DbContext CreateWriter(TargetDefinition source) => CreateModel();

    protected override async Task<PassResult?> PassAsync(CancellationToken stop)
    {
        try
        {
            return await base.PassAsync(stop);
        }
        catch (TargetRefusedException newer)
            when (newer.Reason == TargetRefusal.NewerVersion && Lease!.Unchanged < Patience)
        {
            // That is usual during a deployment. It is a failure only once the newer version has stopped writing.
            if (!Interlocked.Exchange(ref _hasWarned, true))
            {
                LogNewerVersion(Logger, newer, Definition.Name);
            }

            return null;
        }
    }

    [LoggerMessage(5202, LogLevel.Warning, "This silo leaves the projection {Name} to silos with a newer version.")]
    private static partial void LogNewerVersion(ILogger logger, Exception refusal, string name);
}
