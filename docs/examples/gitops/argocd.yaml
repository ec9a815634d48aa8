# A secure installation with Argo CD. It needs cert-manager, and the three Secrets that docs/operate/security.md creates.
# Set the repository, the revision and the image.
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: { name: tavola, namespace: argocd }
spec:
  project: default
  destination: { server: https://kubernetes.default.svc, namespace: tavola }
  source:
    repoURL: https://git.example/platform/tavola.git
    targetRevision: main
    path: helm/tavola
    helm:
      releaseName: tavola
      valuesObject:
        image: { repository: registry.example/tavola }
        # Argo CD renders without cluster access. The chart therefore needs the profile.
        profile: secure
        # This opens the NATS port for teams, as Helm does in a new installation.
        changes: { teams: true }
        certManager: { enabled: true }
        auth: { existingSecret: tavola-admin, metricsSecret: tavola-metrics }
        encryption: { existingSecret: tavola-encryption }
  syncPolicy:
    automated: {}
