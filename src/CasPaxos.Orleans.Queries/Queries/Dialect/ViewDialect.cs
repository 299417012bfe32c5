using System.Data.Common;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace CasPaxos.Orleans.Queries.Dialect;

/// <summary>
/// Makes Entity Framework's SQLite provider answer as LINQ over objects does. SQLite filters, joins, groups and sorts,
/// but .NET computes and compares the values whose meaning SQLite does not know.
/// </summary>
internal sealed class ViewDialect : IDbContextOptionsExtension
{
    private static readonly Callbacks Interceptor = new();

    public DbContextOptionsExtensionInfo Info => new Description(this);

    /// <summary>Call it after <c>UseSqlite</c>, whose services it replaces.</summary>
    public static DbContextOptionsBuilder<T> AddTo<T>(DbContextOptionsBuilder<T> options)
        where T : DbContext
    {
        ((IDbContextOptionsBuilderInfrastructure)options).AddOrUpdateExtension(new ViewDialect());
        return options.AddInterceptors(Interceptor);
    }

    public void ApplyServices(IServiceCollection services)
    {
        var sqlite = services.Last(static one => one.ServiceType == typeof(IQueryTranslationPostprocessorFactory));
        services
            .AddSingleton<IRelationalTypeMappingSourcePlugin, ViewTypeMappings>()
            .Replace(ServiceDescriptor
                .Scoped<IRelationalSqlTranslatingExpressionVisitorFactory, DotNetTranslator.Factory>())
            .Replace(ServiceDescriptor.Scoped<IQueryTranslationPostprocessorFactory>(provider => new Collator.Factory(
                (IQueryTranslationPostprocessorFactory)ActivatorUtilities.CreateInstance(
                    provider, sqlite.ImplementationType!),
                provider.GetRequiredService<QueryTranslationPostprocessorDependencies>())));
    }

    public void Validate(IDbContextOptions options)
    {
    }

    private sealed class Callbacks : DbConnectionInterceptor
    {
        public override DbConnection ConnectionCreated(ConnectionCreatedEventData eventData, DbConnection result)
        {
            Collations.AddTo((SqliteConnection)result);
            DotNetFunction.AddTo((SqliteConnection)result);
            return result;
        }
    }

    private sealed class Description(ViewDialect dialect) : DbContextOptionsExtensionInfo(dialect)
    {
        public override bool IsDatabaseProvider => false;

        public override string LogFragment => "";

        public override int GetServiceProviderHashCode() => 0;

        public override bool ShouldUseSameServiceProvider(DbContextOptionsExtensionInfo other) => other is Description;

        public override void PopulateDebugInfo(IDictionary<string, string> debugInfo) =>
            debugInfo[nameof(ViewDialect)] = "1";
    }
}
